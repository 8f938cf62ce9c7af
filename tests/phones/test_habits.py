"""What real phones and carriers do between two steps of a callflow, and what everybody hears."""

from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from phones.cluster import VICTIMS
from phones.company import Company
from phones.emergencies import EMERGENCIES, Emergencies
from phones.forwards import FORWARDS
from phones.interrupted import SITUATIONS, interrupted
from phones.outside import OUTSIDE
from phones.prompts import PROMPTS
from phones.queues import QUEUES
from phones.recording import Recording
from phones.ringing import RINGING
from phones.stories import STORIES, owner_dies
from phones.transfers import TRANSFERS
from phones.trunks import TRUNKS

pytestmark = [pytest.mark.freeswitch, pytest.mark.heavy, pytest.mark.group("habits")]

CASES = EMERGENCIES | TRUNKS | FORWARDS | TRANSFERS | RINGING | OUTSIDE | QUEUES | STORIES
CASES |= PROMPTS


@pytest.fixture(scope="module")
def selected(request):
    """The case of each selected test in this file."""
    items = [item for item in request.session.items if item.module is request.module]
    return [item.get_closest_marker("case").args[0] for item in items]


@pytest.fixture(scope="module")
def companies(cluster, selected):
    if not has_prompts(cluster.switch):
        pytest.skip("the switch has no prompts (freeswitch-sounds-en-us-callie)")
    count = len(SITUATIONS) if "kills" in selected else min(len(selected), len(SITUATIONS))
    with ThreadPoolExecutor(count) as pool:
        companies = list(pool.map(partial(Company, cluster), range(1, count + 1)))
    yield companies
    cluster.settle()
    for company in companies:
        company.account.remove_carriers()


@pytest.fixture(scope="module")
def emergency_problem(cluster, companies):
    """Gives the first company emergency gateways, or yields why that would not be safe."""
    emergencies = Emergencies(cluster.switch)
    problem = emergencies.problem()
    try:
        if not problem:
            emergencies.start(companies[0])
        yield problem
    finally:
        emergencies.stop()


@pytest.fixture(scope="module")
def outcomes(companies, emergency_problem, selected, options):
    """A future for each selected case. Cases mostly wait, so the companies run them in parallel."""
    futures = {name: Future() for name in selected if name in CASES}
    waiting = deque(futures)

    def work(company):
        while name := choose(waiting, company):
            try:
                futures[name].set_result(attempt(name, company, options.record))
            except BaseException as error:
                futures[name].set_exception(error)

    with ThreadPoolExecutor(len(companies)) as pool:
        # A recording must have the events of one case only.
        for company in companies[:1] if options.record else companies:
            pool.submit(work, company)
        yield futures
        waiting.clear()


@pytest.mark.parametrize("name", [pytest.param(it, marks=pytest.mark.case(it)) for it in CASES])
def test_habit(outcomes, emergency_problem, name):
    if emergency_problem and name in EMERGENCIES:
        pytest.skip(emergency_problem)
    outcomes[name].result()


@pytest.fixture(scope="module", params=VICTIMS)
def outcomes_of_kills(request, cluster, companies):
    return interrupted(cluster, companies, request.param)


@pytest.mark.case("kills")
@pytest.mark.parametrize("situation", SITUATIONS)
def test_nodes_die(outcomes_of_kills, situation):
    outcomes_of_kills[situation].result()


@pytest.mark.case("kills")
def test_the_timeline_of_a_call_whose_owner_dies(companies):
    owner_dies(companies[0])


def has_prompts(switch):
    """Whether the switch can ask somebody to press 1. Otherwise, it cuts off forwarded calls."""
    prompts = Path(switch.ask("global_getvar sound_prefix"), "ivr")
    return any(prompts.glob("*/ivr-to_accept_press.wav"))


def choose(waiting, company):
    """The next case for a company. Only the first one can call the emergency services."""
    for name in list(waiting):
        if company.ambulance or name not in EMERGENCIES:
            try:
                waiting.remove(name)
            except ValueError:
                continue
            return name
    return None


def attempt(name, company, is_recorded):
    """Tries one case, and says who has heard what if it fails."""
    case = CASES[name]
    company.forget()
    company.forgive()
    recording = Recording(company.switch) if is_recorded else None
    try:
        case(company)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{company.story()}") from error
    finally:
        if recording:
            recording.write(name, case.__doc__, company)
        company.forget()
