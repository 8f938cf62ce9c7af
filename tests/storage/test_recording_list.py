"""Call recordings are listed newest first, in pages."""

import json
import uuid

from storage.test_audio_files import office, restart

START_S = 63_950_000_000


def record(node, account, number):
    """Two recordings share each second, and each call."""
    name = f"recording-{uuid.uuid4()}-1"
    fields = {
        "pvt_type": "recording",
        "timestamp": START_S + number // 2,
        "call": f"call-{number // 2}",
        "caller_name": f"Caller {number}",
    }
    node.ask("PUT", f"/v2/databases/account.{account.split('/')[-1]}/documents/{name}", fields)
    return -fields["timestamp"], name


def page(node, account, query):
    status, body = node.raw("GET", f"{account}/recordings?{query}")
    assert status == 200, body
    answer = json.loads(body)
    return [one["id"] for one in answer["data"]], answer.get("next_start_key")


def test_pages_and_filters(cluster):
    (node,) = cluster.start("a")
    account = office(node)
    made = [record(node, account, number) for number in range(230)]
    expected = [name for _, name in sorted(made)]
    for query, names in {
        "": expected[:50],
        "paginate=false&full_docs=true": expected,
        f"start_key={expected[7]}&page_size=2": expected[7:9],
        "filter_call=call-1": expected[-4:-2],
        "filter_caller_name=Caller%200": [made[0][1]],
        "text=LLER%2099": [made[99][1]],
        f"created_from={START_S + 1}&created_to={START_S + 2}": expected[-6:-2],
    }.items():
        assert page(node, account, query)[0] == names, query

    listed, start = page(node, account, "page_size=33")
    record(node, account, 1000)
    node.ask("DELETE", f"{account}/recordings/{expected.pop(33)}")
    while start:
        names, start = page(node, account, f"page_size=33&start_key={start}")
        listed += names
    assert listed == expected


def test_changes_during_a_downgrade_are_listed(cluster, previous):
    (node,) = cluster.start("a", binary=previous)
    account = office(node)
    deleted, moved, kept = (record(node, account, number)[1] for number in (0, 2, 4))
    restart([node])
    assert page(node, account, "")[0] == [kept, moved, deleted]
    restart([node], previous)
    _, added = record(node, account, 6)
    node.ask("DELETE", f"{account}/recordings/{deleted}")
    document = f"/v2/databases/account.{account.split('/')[-1]}/documents/{moved}"
    node.ask("PATCH", document, {"timestamp": START_S + 9})
    restart([node])
    assert page(node, account, "")[0] == [moved, added, kept]
