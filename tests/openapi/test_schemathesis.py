"""Schemathesis generates valid and invalid requests from /openapi.json.

EXAMPLES sets the number of random requests for each operation.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from rig.emulator import EmulatedSwitch
from rig.ports import HOST, free_address
from rig.running import running_nodes

CHECKS = [
    "not_a_server_error",
    "status_code_conformance",
    "content_type_conformance",
    "response_schema_conformance",
]


@pytest.mark.simulator
@pytest.mark.imports("schemathesis")
def test_the_account_api_responds_as_described(machines, tmp_path):
    # Without a switch, a request that starts a call rightly gets 503.
    switch = EmulatedSwitch(machines, nodes=[free_address(HOST)])
    node = machines.enter_context(running_nodes(tmp_path, [switch], names=["a"])).at()
    # Without an account, the requests would only test the response 404.
    account = node.ask("PUT", "/v2/accounts", {"name": "Schemathesis"})["id"]
    (tmp_path / "schemathesis.toml").write_text(f'[parameters]\naccount_id = "{account}"\n')
    # Schemathesis would cross each module with each child. Responses are checked at any depth.
    api = node.ask("GET", "/openapi.json")
    api["components"]["schemas"]["Children"]["additionalProperties"] = {"type": "object"}
    (tmp_path / "openapi.json").write_text(json.dumps(api))
    flags = {
        "url": f"http://{node.api}",
        "header": "X-Auth-Token: " + (node.dir / "admin.key").read_text().strip(),
        # The cluster's own API could remove the node.
        "include-path-regex": "^/v2/(accounts|schemas|user_auth|api_auth|token_auth)",
        "exclude-path-regex": "_changes$",
        "exclude-name": "DELETE /v2/accounts/{account_id}",
        "checks": ",".join(CHECKS),
        "phases": "examples,coverage,fuzzing",
        "max-examples": os.environ.get("EXAMPLES", 20),
        "seed": 7,
    }
    command = [Path(sys.executable).with_name("schemathesis"), "--config-file=schemathesis.toml"]
    command += ["run", "openapi.json", "--no-color"]
    command += [f"--{name}={value}" for name, value in flags.items()]
    subprocess.run(command, cwd=tmp_path, env=os.environ | {"no_proxy": "*"}, check=True)
