"""Generated clients pass their type checkers, build an office that works, and read it back."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from rig.hearing import talk
from rig.media import STUDIO
from rig.ports import address
from rig.provider import PHONE_HOST, Endpoint
from rig.tenant import step
from rig.waiting import wait_for

NODES = ["a"]
TOOLS = Path(sys.prefix).with_name("generators")

pytestmark = pytest.mark.needs(f"{TOOLS}/openapi.installed", f"{TOOLS}/npm.installed")


def run(*command):
    environment = os.environ | {"no_proxy": "*", "PYTHONPATH": ""}
    done = subprocess.run(command, capture_output=True, text=True, env=environment)
    assert done.returncode == 0, (done.stdout + done.stderr)[:6000]
    return done.stdout.strip()


def python():
    # Formatting would take longer than generating.
    settings = "post_hooks: []\ncontent_type_overrides: {application/x-ndjson: text/plain}\n"
    Path("generator.yml").write_text(settings)
    options = ["--path=openapi.json", "--config=generator.yml", "--meta=none", "--fail-on-warning"]
    run(TOOLS / "bin/openapi-python-client", "generate", *options)
    run(TOOLS / "bin/mypy", "--strict", f"--cache-dir={os.devnull}", "office.py")
    return TOOLS / "bin/python", "-Xpycache_prefix=bytecode", "office.py"


def typescript():
    Path("node_modules").symlink_to(TOOLS / "node_modules")
    run("node_modules/.bin/openapi-typescript", "openapi.json", "--output", "fipple.d.ts")
    run("node_modules/.bin/tsc", "--strict", "--module", "nodenext", "office.mts")
    return "node", "office.mjs"


@pytest.mark.parametrize("generate", [python, typescript])
def test_a_generated_client_builds_an_office(provider, tmp_path, monkeypatch, generate):
    node, realm = provider.cluster.at(), f"{generate.__name__}.example"
    monkeypatch.chdir(shutil.copytree(Path(__file__).with_name("clients"), tmp_path / "client"))
    Path("openapi.json").write_bytes(node.fetch("GET", "/openapi.json"))
    Path("greeting.wav").write_bytes(STUDIO.file("music", 1))
    client = [*generate(), f"http://{node.api}", (node.dir / "admin.key").read_text().strip()]

    account = run(*client, "build", realm)
    login, switch = (
        {"realm": realm, "password": "a-long-sip-password"},
        address(provider.switch.sip),
    )
    ann, bob = (Endpoint(it, it, PHONE_HOST, switch, **login).register() for it in ["101", "102"])
    caller = ann.call("100")
    talk(caller, bob.gets_call())
    caller.hang_up()
    wait_for("both CDRs", lambda: len(provider.rest("GET", f"accounts/{account}/cdrs")) == 2)
    flow = step("sleep", step("faxbox", step("hangup")), duration=1)
    foreign = {"name": "From Kazoo", "numbers": ["300"], "flow": flow}
    provider.rest("PUT", f"accounts/{account}/callflows", foreign)

    run(*client, "read", account)
