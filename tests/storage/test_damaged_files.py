"""With any one file damaged, a node works, or its error names the file and a remedy that helps."""

import shutil

import pytest

from rig.waiting import eventually

DAMAGE = {
    "empty": lambda content: b"",
    "zeroed": lambda content: bytes(len(content)),
    "cut": lambda content: content[: len(content) // 2],
}


@pytest.fixture
def nodes(machines):
    """Two full members. The second one has issued a token, and has been killed."""
    first, second = machines.start(["a", "b"])
    first.run("account", "create", "Office", "--realm", "office.example")
    eventually("both have it", lambda: second.ask("GET", "/v2/accounts"))
    second.run("token", "create")
    second.kill()
    return first, second


def error_of(node, peer):
    """Starts a node and uses it. Returns the first error, if there is one."""
    node.log.write_text("")
    node.launch()

    def has_ended():
        return node.process.poll() is not None

    def works():
        return node.sees(peer) and node.ask("GET", "/v2/accounts")

    def token_error():
        done = node.cli("token", "create")
        # Other errors pass once it has fetched the CA's key from the other member.
        return (not done.returncode or "Move the file" in done.stderr) and [done.stderr]

    try:
        eventually("it works or ends", lambda: has_ended() or works(), 40)
        if has_ended():
            return node.log.read_text().splitlines()[-1]
        [error] = eventually("it issues a token, or names a file", token_error)
        return error if error.startswith("error") else None
    finally:
        node.kill()


def follow(error, file, peer):
    """Does what the error says. Returns whether the node stays a member."""
    assert str(file) in error or f"{file.name}: this file of the data directory" in error, error
    if "Move the file away" in error:
        file.unlink()
    elif "Copy this file from a full member" in error:
        shutil.copy(peer.dir / file.name, file)
    else:
        assert "fipple members remove" in error and file.name == "node.key", error
        return False
    return True


@pytest.mark.parametrize("damage", DAMAGE)
def test_each_file(machines, nodes, damage):
    peer, node = nodes
    whole = shutil.copytree(node.dir, machines.folder / "whole")
    names = sorted(file.name for file in whole.iterdir() if file.is_file())
    assert {"node.key", "registry", "ca.key", "tokens", "admin.key"} <= set(names)
    for name in names:
        # The half of a text that people edit is a mistake like any other, with its line number.
        if (name, damage) == ("fipple.toml", "cut"):
            continue
        shutil.rmtree(node.dir)
        shutil.copytree(whole, node.dir)
        file = node.dir / name
        file.write_bytes(DAMAGE[damage](file.read_bytes()))
        error = error_of(node, peer)
        print(name, "->", error or "works")
        if error and follow(error, file, peer):
            assert not error_of(node, peer), f"the remedy for {name} does not help"


def test_a_key_that_has_turned_into_another_one(nodes):
    peer, node = nodes
    key = node.dir / "node.key"
    header, body = key.read_text().split("\n", 1)
    key.write_text(f"{header}\n{body[:40]}{'B' if body[40] == 'A' else 'A'}{body[41:]}")
    assert not follow(error_of(node, peer), key, peer)

    eventually("it is removed", lambda: peer.run("members", "remove", node.name))
    node.dir.rename(node.dir.with_suffix(".damaged"))
    node.join(peer)
    eventually("it has the account again", lambda: node.ask("GET", "/v2/accounts"))


def test_a_file_that_only_commands_read(machines):
    node = machines.node("a").found()
    file = node.dir / "api.json"
    file.write_bytes(b"")
    error = node.cli("members").stderr
    assert "restart the node" in error and follow(error, file, None)
    node.stop()
    node.start().run("members")
