"""What real phones and carriers do between two steps of a callflow, and what everybody hears."""

from collections import deque
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from company import Company
from emergencies import EMERGENCIES, Emergencies
from forwards import FORWARDS
from interrupted import SITUATIONS, interrupted
from outside import OUTSIDE
from prompts import PROMPTS
from queues import QUEUES
from recording import Recording
from ringing import RINGING
from stories import STORIES, owner_dies
from transfers import TRANSFERS
from trunks import TRUNKS

CASES = EMERGENCIES | TRUNKS | FORWARDS | TRANSFERS | RINGING | OUTSIDE | QUEUES | STORIES
CASES |= PROMPTS

# The name of the situations in which nodes die.
KILLS = "kills"


def habits(cluster, check, only=None, is_recorded=False):
    """Tries all cases, or only some, and returns how many failed.

    Companies try cases at the same time. Recordings have the events of one case, so then the cases
    run one after the other.
    """
    if not has_prompts(cluster.switch):
        print("skipped the habits: the switch has no sound files (freeswitch-sounds-en-us-callie)")
        return 0
    cluster.settle()
    emergencies = Emergencies(cluster.switch)
    waiting = deque(name for name in CASES if name in (only or CASES))
    with_kills = KILLS in (only or [KILLS])
    problem = emergencies.problem()
    if problem:
        print(f"skipped calls to emergency numbers: {problem}")
        waiting = deque(name for name in waiting if name not in EMERGENCIES)
    failed = []

    def work(company):
        while name := choose(waiting, company):
            title = f"{name}: {CASES[name].__doc__.removesuffix('.')}"
            if not check(title, attempt, name, company, is_recorded):
                failed.append(name)

    companies = []
    count = len(SITUATIONS) if with_kills or (len(waiting) > 1 and not is_recorded) else 1
    try:
        with ThreadPoolExecutor(count) as pool:
            companies = list(pool.map(partial(Company, cluster), range(1, count + 1)))
            if not problem:
                emergencies.start(companies[0])
            list(pool.map(work, companies))
        killed = interrupted(cluster, companies, check) if with_kills else 0
        if with_kills and not check(owner_dies.__doc__.removesuffix("."), owner_dies, companies[0]):
            killed += 1
    finally:
        emergencies.stop()
        for company in companies:
            company.account.remove_carriers()
    return len(failed) + killed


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
