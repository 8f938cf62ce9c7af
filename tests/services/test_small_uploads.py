"""Small uploads that would unfold into more than a node's memory."""

import io
import json
import resource
import zipfile

import pytest

SCHEMAS = "http://schemas.openxmlformats.org/"
LINKS = SCHEMAS + "officeDocument/2006/relationships"


def workbook(rows):
    """Each row has its texts by column. Equal ones are stored once, as by Excel."""
    texts, file, cells = {}, io.BytesIO(), []
    for number, row in enumerate(rows, 1):
        cells.append(f'<row r="{number}">')
        for column, text in row.items():
            index = texts.setdefault(text, len(texts))
            cells.append(f'<c r="{column}{number}" t="s"><v>{index}</v></c>')
        cells.append("</row>")
    link = '<Relationships><Relationship Id="r" Type="{}/{}" Target="{}"/></Relationships>'
    sheets = '<sheets><sheet name="List" sheetId="1" r:id="r"/></sheets>'
    strings = "".join(f"<si><t>{text}</t></si>" for text in texts)
    parts = {
        "_rels/.rels": link.format(LINKS, "officeDocument", "xl/workbook.xml"),
        "xl/_rels/workbook.xml.rels": link.format(LINKS, "worksheet", "worksheets/1.xml"),
        "xl/workbook.xml": f'<workbook xmlns:r="{LINKS}">{sheets}</workbook>',
        "xl/worksheets/1.xml": f"<worksheet><sheetData>{''.join(cells)}</sheetData></worksheet>",
        "xl/sharedStrings.xml": f"<sst>{strings}</sst>",
    }
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in parts.items():
            archive.writestr(name, text)
    return file.getvalue()


def upload(office, category, body, kind="text/csv"):
    resource.prlimit(office.node.process.pid, resource.RLIMIT_DATA, (512 << 20, 512 << 20))
    path = f"/v2/accounts/{office.id}/tasks?category={category}&action=create"
    return office.node.raw("PUT", path, body, {"Content-Type": kind})


@pytest.mark.parametrize(
    ("category", "column", "length"),
    [("contacts", "B", 900_000), ("people", "B", 900_000), ("devices", "ALL", 1)],
)
def test_a_workbook_is_measured_by_its_cells(office, category, column, length):
    rows = [{"A": "name", column: "flags"}] + [{"A": "Ann Lee", column: "x" * length}] * 900
    status, body = upload(office, category, workbook(rows))
    assert status == 400 and b"this workbook is too large" in body, body[:400]


def test_a_full_list_with_long_cells_is_accepted(office):
    rows = [{"A": "name", "B": "flags"}] + [{"A": "Desk", "B": "x" * 4000}] * 1000
    assert upload(office, "devices", workbook(rows))[0] == 201


def test_records_that_share_no_field_are_refused(office):
    records = json.dumps({"data": {"records": [{f"{n:x}": 1} for n in range(5000)]}})
    status, body = upload(office, "contacts", records, "application/json")
    assert status == 400 and b"too many different fields" in body, body[:400]


def test_a_heading_that_nests_without_end_is_refused(office):
    status, body = upload(office, "devices", f"name,call_restriction{'.a' * 50_000}\nDesk,1\n")
    assert status == 400 and b"rename or remove the column" in body, body[:400]
