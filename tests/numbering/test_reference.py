"""A node reads every country's numbers as libphonenumber does."""

import re
import subprocess
import sys
from functools import cache, partial
from pathlib import Path

import pytest

reference = pytest.importorskip("phonenumbers", reason="phonenumbers is not installed")
Format, Type = reference.PhoneNumberFormat, reference.PhoneNumberType
Cost = reference.ShortNumberCost
pytestmark = pytest.mark.imports("phonenumbers", "mypy")

NUMBERING = Path(__file__).parents[2] / "node/callflow/numbering"
EVERYWHERE = {"911", "112", "999", "000", "9911", "0112"}
SHORT = [f"{number:0{width}}" for width in (2, 3, 4) for number in range(10**width)]
DOMESTIC_FOR_US = {"US", "CA", "PR", "VI", "GU", "MP", "AS"}
CLASSES = {
    Type.FIXED_LINE: "national",
    Type.FIXED_LINE_OR_MOBILE: "national",
    Type.MOBILE: "mobile",
    Type.PREMIUM_RATE: "premium",
    Type.TOLL_FREE: "toll_free",
}
COSTS = {Cost.TOLL_FREE: "toll_free", Cost.STANDARD_RATE: "national", Cost.PREMIUM_RATE: "premium"}

every_region = pytest.mark.parametrize("region", sorted(reference.SUPPORTED_REGIONS))


@cache
def classifier(node, region):
    return partial(node.classify, node.account(region, country=region))


def test_the_generator_has_strict_types(tmp_path):
    command = [sys.executable, "-m", "mypy", "--strict", NUMBERING / "generate.py"]
    subprocess.run(command, cwd=tmp_path, check=True)


@pytest.mark.parametrize("part", ["plans", "formats", "examples"])
def test_tables_are_generated_from_the_pinned_release(part):
    printed = subprocess.check_output([sys.executable, NUMBERING / "generate.py", part], text=True)
    assert printed.splitlines() == (NUMBERING / f"{part}.txt").read_text().splitlines()


@every_region
def test_short_numbers(node, region):
    classify = classifier(node, region)
    plan = reference.PhoneMetadata.short_metadata_for_region(region)
    listed = set()
    if plan and plan.emergency:
        candidates = [*SHORT, plan.emergency.example_number]
        listed = set(
            filter(re.compile(plan.emergency.national_number_pattern).fullmatch, candidates)
        )
    for number in listed:
        assert classify(number)["name"] == "emergency", number
    ours = set(re.findall(r"\d+", classify("911")["regex"]))
    assert {
        it for it in ours if not reference.is_emergency_number(it, region)
    } == EVERYWHERE - listed

    kinds = (plan.toll_free, plan.standard_rate, plan.premium_rate) if plan else ()
    for digits in {kind.example_number for kind in kinds if kind} - ours:
        number = reference.parse(f"+{reference.country_code_for_region(region)}{digits}")
        if cost := COSTS.get(reference.expected_cost_for_region(number, region)):
            assert classify(digits)["name"] == cost, digits


@every_region
def test_full_numbers(node, region):
    for kind in Type.FIXED_LINE, Type.MOBILE, Type.PREMIUM_RATE, Type.TOLL_FREE:
        if not (number := reference.example_number_for_type(region, kind)):
            continue
        e164 = reference.format_number(number, Format.E164)
        name = CLASSES[reference.number_type(number)]
        national = re.sub(r"\D", "", reference.format_number(number, Format.NATIONAL))
        found = classifier(node, region)(national)
        assert (found["e164"], found["name"]) == (e164, name), national
        assert re.match(found["regex"], e164)

        is_domestic = region in DOMESTIC_FOR_US or (number.country_code, name) == (1, "toll_free")
        found = classifier(node, "US")(f"011{e164[1:]}")
        assert found["name"] == (name if is_domestic or name == "premium" else "international"), (
            e164
        )
        assert re.match(found["regex"], e164)
