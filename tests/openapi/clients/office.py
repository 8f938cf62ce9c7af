"""Uses the client from openapi-python-client: `office.py URL KEY build|read REALM|ACCOUNT`."""

import sys
from pathlib import Path
from typing import TypeVar

from fipple_client import AuthenticatedClient
from fipple_client import models as m
from fipple_client.api.accounts import (
    create_account,
    create_account_callflow,
    create_account_device,
    create_account_media,
    create_account_phone_number,
    create_account_sms,
    create_account_user,
    create_account_vmbox,
    get_account_callflow,
    list_account_callflows,
    list_account_cdrs,
    list_account_devices,
    list_account_phone_numbers,
    list_account_sms,
    list_account_user_used_by,
    list_account_users,
    list_webhooks_samples_by_hook,
    post_account_media_raw,
    update_account_user,
)
from fipple_client.types import File

T = TypeVar("T")
DID = "+13125550100"
url, key, task, subject = sys.argv[1:]
api = AuthenticatedClient(url, token=key, prefix="", auth_header_name="X-Auth-Token")


def ok(response: T | m.CrossbarFailure | None) -> T:
    assert response is not None and not isinstance(response, m.CrossbarFailure), response
    return response


def add_person(account: str, extension: str) -> str:
    person = m.UserInput(first_name="User", last_name=extension, email="user@office.example")
    user = ok(create_account_user.sync(account, client=api, body=m.UserInputBody(person))).data.id
    sip = m.DeviceSip(username=extension, password="a-long-sip-password")
    phone = m.DeviceInputBody(m.DeviceInput(name=extension, owner_id=user, sip=sip))
    ok(create_account_device.sync(account, client=api, body=phone, strict=True))
    box = m.VmboxInputBody(m.VmboxInput(name=extension, mailbox=extension, owner_id=user))
    mailbox = ok(create_account_vmbox.sync(account, client=api, body=box)).data.id
    then = m.Children()
    then["_"] = m.VoicemailStep(data=m.VoicemailSettings(id=mailbox))
    ring = m.UserStep(data=m.UserSettings(id=user, timeout=15), children=then)
    flow = m.CallflowInputBody(m.CallflowInput(numbers=[extension], flow=ring))
    ok(create_account_callflow.sync(account, client=api, body=flow, strict=True))
    return user


def build(realm: str) -> None:
    office = m.AccountInputBody(m.AccountInput(name=realm, realm=realm))
    account = ok(create_account.sync(client=api, body=office)).data.id
    _, user = add_person(account, "101"), add_person(account, "102")
    number = m.NumberInputBody(m.NumberInput())
    ok(create_account_phone_number.sync(account, DID, client=api, body=number))

    named = m.MediaInputBody(m.MediaInput(name="Greeting"))
    media = ok(create_account_media.sync(account, client=api, body=named)).data.id
    with Path("greeting.wav").open("rb") as audio:
        ok(post_account_media_raw.sync(account, media, client=api, body=File(audio)))
    then = m.Children()
    then["_"] = m.UserStep(data=m.UserSettings(id=user))
    greet = m.PlayStep(data=m.PlaySettings(id=media), children=then)
    flow = m.CallflowInputBody(m.CallflowInput(numbers=["100", DID], flow=greet))
    saved = ok(create_account_callflow.sync(account, client=api, body=flow, strict=True)).data
    assert m.CallflowInput.from_dict(saved.to_dict()).flow == greet

    greet.data.id, flow.data.numbers = "missing", ["200"]
    trial = ok(create_account_callflow.sync(account, client=api, body=flow, dry_run=True))
    assert trial.dry_run and [it.path for it in trial.warnings or []] == ["flow.data.id"]
    refused = create_account_callflow.sync(account, client=api, body=flow, strict=True)
    assert isinstance(refused, m.CrossbarFailure) and "flow.data.id" in refused.data

    # The second must not reset the first to its default.
    for patch in [m.UserPatch(priv_level=m.UserPrivLevel.ADMIN), m.UserPatch(email=None)]:
        body = m.UserPatchBody(patch)
        changed = ok(update_account_user.sync(account, user, client=api, body=body)).data
    assert changed.priv_level == m.UserPrivLevel.ADMIN and not changed.email

    uses = ok(list_account_user_used_by.sync(account, user, client=api)).data
    assert ("callflows", "flow.children._.data.id") in [(it.collection, it.path) for it in uses]
    text = m.NewSmsBody(m.NewSms(from_=DID, to="102", body="Welcome"))
    ok(create_account_sms.sync(account, client=api, body=text))
    print(account)


def read(account: str) -> None:
    first = ok(list_account_users.sync(account, client=api, page_size=1))
    rest = ok(list_account_users.sync(account, client=api, start_key=first.next_start_key))
    assert sorted(it.last_name or "" for it in first.data + rest.data) == ["101", "102"]
    phones = ok(list_account_devices.sync(account, client=api)).data
    assert {it.username for it in phones} == {"101", "102"}
    numbers = ok(list_account_phone_numbers.sync(account, client=api)).data.numbers
    assert numbers[DID].used_by == "callflow"
    assert ok(list_account_sms.sync(account, client=api)).data[0].body == "Welcome"
    cdrs = ok(list_account_cdrs.sync(account, client=api)).data
    [call] = [it for it in cdrs if it.direction == "inbound"]
    assert call.dialed_number == "100" and call.billing_seconds > 0
    assert call.media and call.media.packets_in > 0
    [event] = ok(list_webhooks_samples_by_hook.sync("channel_destroy", client=api)).data
    assert isinstance(event, m.HangupHook) and event.billing_seconds == 0

    flows = ok(list_account_callflows.sync(account, client=api)).data
    assert len(flows) == 4
    [kazoo] = [it for it in flows if it.name == "From Kazoo"]
    step = ok(get_account_callflow.sync(account, kazoo.id, client=api)).data.flow
    assert isinstance(step, m.StoredSleepStep) and step.children
    step = step.children["_"]
    assert isinstance(step, m.OtherStep) and step.module == "faxbox" and step.children
    assert isinstance(step.children["_"], m.StoredHangupStep)


def mistakes(cdr: m.Cdr, then: m.Children) -> None:
    """`mypy --strict` fails if a line lacks the error that it names."""
    m.PlayStep(module="paly", data=m.PlaySettings(id="a"))  # type: ignore[arg-type]
    m.CallflowInput(flow=m.OtherStep(module="paly"))  # type: ignore[arg-type]
    then["_"] = m.OtherStep(module="paly")  # type: ignore[assignment]
    m.CollectDtmfSettings(max_digits="four")  # type: ignore[arg-type]
    m.CollectDtmfSettings(max_digit=4)  # type: ignore[call-arg]
    m.PivotSettings()  # type: ignore[call-arg]
    cdr.billing_seconds.upper()  # type: ignore[attr-defined]


(build if task == "build" else read)(subject)
