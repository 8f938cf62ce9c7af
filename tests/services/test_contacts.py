"""Address books with the headings of real exports, and made-up rows."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

import pytest

from rig.waiting import wait_for

EXPORTS = {
    "Outlook": "Title,First Name,Middle Name,Last Name,Company,Business Fax,Business Phone,"
    "Home Phone,Mobile Phone,Birthday,Notes\r\n"
    ',Jörg,,Roth,Mill,030 5550119,+49 (30) 5550111,040 5550177,0171 5550123,0/0/00,"a\r\nb"\r\n'
    ",,,,Total,,,,0160 5550188,,\r\n",
    "German Outlook": "Anrede;Vorname;Weitere Vornamen;Nachname;Firma;Fax geschäftlich;"
    "Telefon geschäftlich;Telefon (privat 2);Mobiltelefon;Geburtstag\r\n"
    "Herr;Jörg;;Roth;Mill;030/5550119;(030) 555 01 11;040 5550177;491715550123;03.01.1980\r\n"
    ";;;;Total;;;;0160 5550188;\r\n",
    "Google": "First Name,Last Name,Phonetic First Name,Organization Name,"
    + ",".join(f"Phone {n} - Label,Phone {n} - Value" for n in "123")
    + "\nJörg,Roth,,Mill,Mobile,0171 5550123,Work Fax,0305550119,Work,0305550111 ::: 0405550177\n"
    ",,,Total,Mobile,\u202a+49 160 5550188\u202c,,,,\n",
    "vCard": "BEGIN:VCARD\nVERSION:4.0\nFN:Jörg Roth\nORG:Mill;Sales\nTEL;TYPE=fax:0305550119\n"
    "TEL;VALUE=uri:tel:+49-30-5550111\nTEL;TYPE=cell:01715550123\nTEL:+49 (0)40 5550177\n"
    "END:VCARD\nBEGIN:VCARD\nVERSION:2.1\nN:;;;\nORG:Total\nTEL;CELL:01605550188\nEND:VCARD\n",
}
FILES = {name: it.encode("cp1252" if "German" in name else "utf-8") for name, it in EXPORTS.items()}
GUESSED_ENCODING = "The file is read as Windows-1252. If names look wrong, save it as CSV UTF-8."
EXPECTED = [("Jörg Roth", "Mill", "111", "123", "119", "177"), ("Total", None, "188", "", "")]


@pytest.fixture
def office(office):
    office.ask("PATCH", "", {"timezone": "Europe/Berlin"})
    return office


def send(office, file, path="contacts/raw", method="POST"):
    answer = office.node.fetch(method, f"/v2/accounts/{office.id}/{path}", file, "text/csv")
    return json.loads(answer)["data"]


def run_task(office, file):
    """Returns the row and the error in each line of its output."""
    task = "tasks/" + send(office, file, "tasks?category=contacts&action=create", "PUT")["id"]
    office.ask("PATCH", task, {})
    wait_for("the task ends", lambda: office.ask("GET", task).get("end_timestamp"))
    output = office.node.fetch("GET", f"/v2/accounts/{office.id}/{task}/output").decode()
    return [line.split(",", 2)[::2] for line in output.splitlines()[1:]]


def stored(office):
    """Each contact, with the last digits of its numbers."""

    def summary(one):
        numbers = [one.get(name, "") for name in ("number", "mobile", "fax")]
        ends = [it.replace(" ", "")[-3:] for it in numbers + one.get("other_numbers", [])]
        return one["name"], one.get("company"), *ends

    return sorted(map(summary, office.ask("GET", "contacts?paginate=false")), key=str)


@pytest.mark.parametrize("way", [send, run_task])
def test_every_export_gives_the_same_contacts_and_only_once(office, way):
    for source, file in FILES.items():
        preview = send(office, file, "contacts/raw?preview=true")
        notes = [GUESSED_ENCODING] if "German" in source else []
        assert (preview["new"], preview["notes"], stored(office)) == (2, notes, []), source
        for again in [file, *FILES.values()]:
            way(office, again)
            assert stored(office) == EXPECTED, source
        for one in office.ask("GET", "contacts"):
            office.ask("DELETE", f"contacts/{one['id']}")


def test_a_newer_export_adds_and_keeps_what_people_have_edited(office):
    office.ask("PUT", "contacts", {"name": "Roth, Eva", "number": "+49305550111"})
    file = b"Name,Phone,Mobile\nEva Roth,030 5550111,0171 5550123\nEva Roth,089 5550144,\n"
    done = send(office, file)
    assert (done["new"], done["updated"]) == (1, 1)
    (namesake,) = [it for it in office.ask("GET", "contacts") if it["name"] == "Eva Roth"]
    office.ask("PATCH", f"contacts/{namesake['id']}", {"name": "Dr. Roth"})
    send(office, file)
    assert stored(office) == [
        ("Dr. Roth", None, "144", "", ""),
        ("Roth, Eva", None, "111", "123", ""),
    ]


def test_whatever_is_left_out_is_reported(office):
    file = (
        b"Our clients\nName;Phone;Assistant's Phone\nAnn;;\n;030 5550111;\nBen;4,9305E+11;\n"
        b"Cy;1-800-FLOWERS;\nDi;030 5550112 x12;030 5550113\nEd;5550114;\nTotal;6;\n"
    )
    assert send(office, file)["notes"] == [
        'The numbers in the column "Assistant\'s Phone" are left out.',
        "Contacts without a name are left out: 1 (rows 4).",
        "Contacts without a phone number are left out: 3 (rows 3 Ann, 5 Ben, 6 Cy).",
        "Invalid phone numbers are left out: 1 (rows 6 Cy).",
        "Numbers that a spreadsheet has rounded are left out: 1 (rows 5 Ben).",
        "Numbers without an area code name no caller: 1 (rows 8 Ed).",
        "Rows with a total are left out: 1 (rows 9 Total).",
        "Text after a number is left out: 1 (rows 7 Di).",
    ]
    assert run_task(office, file) == [["7", ""], ["8", ""]]
    assert stored(office) == [("Di", None, "112", "", ""), ("Ed", None, "114", "", "")]


def test_a_task_with_the_names_of_fields_sets_them_all(office):
    added, again, failed = run_task(office, b'name,number,flags\nA,101,["vip"]\nA,101,\nB,,\n')
    assert (added, again) == (["2", ""], ["3", ""]) and "number" in failed[1]
    (one,) = office.ask("GET", "contacts")
    assert office.ask("GET", f"contacts/{one['id']}")["flags"] == ["vip"]


def test_an_import_beyond_the_accounts_limit_stores_nothing(office):
    office.ask("PATCH", "limits", {"quantities": {"contacts": 1}})
    status, _ = office.node.raw("POST", f"/v2/accounts/{office.id}/contacts/raw", FILES["vCard"])
    assert status == 403 and not stored(office)


def test_two_imports_at_once_fill_each_brands_directory(office):
    file = "Name,Phone,Fax\nA & <B>,(030) 555-0111,030 5550119\n"
    file += "".join(f"Client {n},089 555{n:04},\n" for n in range(1100))
    with ThreadPoolExecutor() as pool:
        done, _ = pool.map(send, [office] * 2, [file.encode()] * 2)
    assert "some desk phones list only 500" in done["notes"][0]
    assert len(stored(office)) == 1101
    office.ask("PUT", "people", {"first_name": "Zoe", "last_name": "Z"})
    provision = {"url": "https://pbx.example", "secret": "key", "registrar": "192.0.2.1"}
    office.ask("PATCH", "", {"provision": provision})
    for mac, first, book, tag, most in [
        ("805ec0000001", "{}.cfg", "phonebook.xml", "Telephone", 1102),
        ("000b82000001", "cfg{}.xml", "phonebook.xml", "phonenumber", 1000),
        ("000413000001", "snom-{}.xml", "snom-{}.xml", "number", 1000),
        ("64167f000001", "{}-fipple.cfg", "{}-directory.xml", "ct", 500),
    ]:
        login = {"username": mac, "password": "a long password"}
        office.ask("PUT", "devices", {"name": mac, "mac_address": mac, "sip": login})
        text = office.node.fetch("GET", f"/provision/{office.id}/key/{first.format(mac)}").decode()
        own = re.search(r"/provision/\w+/[\w.]+", text)[0]
        tree = ElementTree.fromstring(office.node.fetch("GET", f"{own}/{book.format(mac)}"))
        numbers = [one.text for one in tree.iter(tag)]
        assert numbers[:3] == ["101", "+49305550111", "+49895550000"] and len(numbers) == most
        assert "A & <B>" in tree.itertext()


def test_a_cell_can_have_two_lines_with_commas(office):
    file = 'Name,Phone,Address\r\nAnn,030 5550111,"12 Main St\nSpringfield, IL, 62701"\r\n'
    send(office, f"{file}Bob,030 5550112,\r\n".encode())
    assert stored(office) == [("Ann", None, "111", "", ""), ("Bob", None, "112", "", "")]


def test_a_second_extension_is_no_part_of_a_number(office):
    done = send(office, b"Name,Phone\nAnn,030 5550111 / -12\nBob,030 / 5550112\n")
    assert done["notes"] == ["Text after a number is left out: 1 (rows 2 Ann)."]
    assert stored(office) == [("Ann", None, "111", "", ""), ("Bob", None, "112", "", "")]


def test_a_snom_phone_drops_deleted_contacts_only_if_the_account_opts_in(office):
    login = {"username": "desk", "password": "a long password"}
    office.ask("PUT", "devices", {"name": "Desk", "mac_address": "000413000001", "sip": login})
    provision = {"url": "https://pbx.example", "secret": "key", "registrar": "192.0.2.1"}
    office.ask("PATCH", "", {"provision": provision})
    first = office.node.fetch("GET", f"/provision/{office.id}/key/snom-000413000001.xml").decode()
    own = re.search(r"/provision/\w+/[\w.]+", first)[0]

    def is_complete():
        file = office.node.fetch("GET", f"{own}/snom-000413000001.xml")
        return ElementTree.fromstring(file).find("tbook").get("complete")

    assert is_complete() is None
    office.ask("PATCH", "", {"provision": {"replace_directory": True}})
    assert is_complete() == "true"


def test_the_node_searches_sorts_and_pages_a_list(office):
    rows = "".join(f"Client {number},089 555{number:04}\n" for number in range(120))
    send(office, f"Name,Phone\n{rows}".encode())

    def page(query):
        path = f"/v2/accounts/{office.id}/contacts?{query}"
        answer = json.loads(office.node.fetch("GET", path))
        names = [int(one["name"].split()[1]) for one in answer["data"]]
        return names, answer["total"], answer.get("next_start_key")

    assert page("sort_by=name&page_size=3&start_key=9") == ([9, 10, 11], 120, "12")
    assert page("sort_by=-name&page_size=1") == ([119], 120, "1")
    assert page("text=%2B49+89+5550117") == ([117], 1, None)
