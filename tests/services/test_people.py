"""Exports of other systems, with their headings and made-up rows."""

import json
import re

import pytest

EXPORTS = {
    "FreePBX": "extension,password,name,voicemail,ringtimer,outboundcid,tech,secret,"
    "voicemail_enable,voicemail_vmpwd,voicemail_email\n"
    "201,,Ada Lovelace,default,0,,pjsip,Wheel-77,yes,4711,ada@office.example\n",
    "FusionPBX": "extension,number_alias,password,effective_caller_id_name,user_context,enabled\n"
    "201,,Wheel-77,Ada Lovelace,office.example,true\n202,,Wheel-78,Gone,office.example,false\n",
    "3CX": "Number,FirstName,LastName,EmailAddress,MobileNumber,AuthID,AuthPassword,VMEnable\n"
    "201,Ada,Lovelace,ada@office.example,+14155550123,k3Jd9a,Wheel-77,1\n",
    "Wazo": "firstname,lastname,username,password,exten,line_protocol,sip_username,sip_secret\n"
    "Ada,Lovelace,ada,Portal-pass-1,201,sip,201,Wheel-77\n",
}


def imported(office, tmp_path, text, *flags):
    (tmp_path / "people.csv").write_text(text)
    return office.node.cli("person", "import", office.id, tmp_path / "people.csv", *flags)


@pytest.mark.parametrize("system", EXPORTS)
def test_phones_keep_their_login(office, tmp_path, system):
    done = imported(office, tmp_path, EXPORTS[system], "--yes")
    assert done.returncode == 0 and system in done.stdout, done.stderr
    assert "Wheel-77" not in done.stdout
    (person,) = office.ask("GET", "people")
    assert (person["last_name"], person["extension"]) == ("Lovelace", "201")
    (device,) = office.ask("GET", "devices")
    login = {"data": {"api_key": office.ask("PUT", "api_keys", {"name": "test"})["api_key"]}}
    token = json.loads(office.node.raw("PUT", "/v2/api_auth", json.dumps(login))[1])
    path = f"/v2/accounts/{office.id}/devices/{device['id']}"
    shown = office.node.raw("GET", path, headers={"X-Auth-Token": token["auth_token"]})[1]
    sip = json.loads(shown)["data"]["sip"]
    assert sip["username"] == ("k3Jd9a" if system == "3CX" else "201")
    assert sip["password"] == "Wheel-77"


def test_the_user_corrects_a_column(office, tmp_path):
    text = "Our staff\n\nWho;Desk;Remarks\nKitchen;150;no voicemail\n"
    assert "--column" in imported(office, tmp_path, text, "--yes").stderr
    columns = ["--column", "Who=name", "--column", "Desk=extension"]
    assert "Remarks" in imported(office, tmp_path, text, *columns, "--dry-run").stdout
    assert office.ask("GET", "people") == []
    assert imported(office, tmp_path, text, *columns, "--yes").returncode == 0
    assert [(one["first_name"], one["extension"]) for one in office.ask("GET", "people")] == [
        ("Kitchen", "150")
    ]


def test_a_row_that_fails_is_named_and_the_others_are_added(office, tmp_path):
    text = "Name,Extension,MAC\nAda L,201,805ec0123456\nBen O,202,80:5E:C0:12:34:56\nCy P,203,\n"
    done = imported(office, tmp_path, text, "--yes")
    assert done.returncode and "row 3" in done.stdout
    assert sorted(one["extension"] for one in office.ask("GET", "people")) == ["201", "203"]


def test_a_value_that_cannot_be_used_costs_nobody_their_phone(office, tmp_path):
    text = EXPORTS["FreePBX"] + (
        "202,,Ben O,default,0,,pjsip,abc,yes,4711,ben@office.example|boss@office.example\n"
        "203,,Cy P,default,0,,pjsip,Wheel-79,yes,4711,none\n"
    )
    preview = imported(office, tmp_path, text, "--dry-run").stdout
    for note in ["first email address is used: 1 (rows 3)", "replaced: 1 (rows 3)", "(rows 4)"]:
        assert note in preview
    assert "Added 3 of 3" in imported(office, tmp_path, text, "--yes").stdout


def extensions(office):
    return {one["first_name"]: one["extension"] for one in office.ask("GET", "people")}


def test_doubt_about_extensions_stops_the_import_with_all_questions(office, tmp_path):
    text = "Name,Desk,Room,Email,Mail\nAda,1201.0,14,a@a.example,b@a.example\nBen,1202,15,,\n```\n"
    refusal = imported(office, tmp_path, text, "--yes").stderr
    for question in ['"Desk" may have', '"Room" may have', "two columns mean email"]:
        assert question in refusal
    assert not extensions(office)
    imported(office, tmp_path, text, "--yes", "--column=Desk=extension", "--column=Mail=email")
    assert extensions(office) == {"Ada": "1201", "Ben": "1202"}


def test_people_get_the_previews_extensions_even_if_a_row_fails(office, tmp_path):
    text = "Name,Ext,MAC\nAda,,wrong\nBen,,\nCy,102,\n"
    shown = imported(office, tmp_path, text, "--yes").stdout
    assert re.search(r"Ada +101 \(refused\)\nBen +103 \(new\)\nCy +102\n", shown), shown
    assert extensions(office) == {"Ben": "103", "Cy": "102"}


@pytest.mark.parametrize("row", ["n/a;;", "201;;", "202;bob(at)shop.example;", "202;;80-5e"])
def test_an_unusable_value_shows_in_the_dry_run(office, tmp_path, row):
    text = f"Name;Extension;Email;MAC\nAnn Lee;201;;\nBob Roe;{row}\n"
    said = imported(office, tmp_path, text, "--dry-run").stdout
    assert "(rows 3)" in said and "row 3: " in said, said


def test_the_preview_names_a_column_that_is_not_used(office, tmp_path):
    text = "Name,Work Email,Team,Floor\nAnn Lee,ann@office.example,Sales,\n"
    preview = json.loads(imported(office, tmp_path, text, "--dry-run", "--json").stdout)
    assert [note for note in preview["notes"] if "column" in note] == [
        'The column "Team" is not used.'
    ]
