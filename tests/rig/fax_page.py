"""A page to fax, and a check of what arrives."""

import itertools
import math
import subprocess

# A letter with a line of text and three bars of different lengths.
DRAWING = "BT /F 48 Tf 60 700 Td (Prescription 4711) Tj ET"
DRAWING += " 60 560 480 40 re 60 400 300 40 re 60 240 120 40 re f"
PDF = f"""%PDF-1.4
1 0 obj <</Type /Catalog /Pages 2 0 R>> endobj
2 0 obj <</Type /Pages /Count 1 /Kids [3 0 R]>> endobj
3 0 obj <</Type /Page /Parent 2 0 R /MediaBox [0 0 612 792] /Contents 4 0 R /Resources
<</Font <</F <</Type /Font /Subtype /Type1 /BaseFont /Helvetica-Bold>> >> >> >> endobj
4 0 obj <</Length {len(DRAWING)}>> stream
{DRAWING}
endstream endobj
trailer <</Root 1 0 R>>
""".encode()


def shapes(pdf):
    """The size of each bar in points, and the ink of the text, as poppler draws them."""
    command = ["pdftoppm", "-gray", "-r", "72", "-"]
    image = subprocess.run(command, input=pdf, capture_output=True, check=True).stdout
    _, size, _, pixels = image.split(b"\n", 3)
    width = int(size.split()[0])
    rows = [pixels[start : start + width] for start in range(0, len(pixels), width)]
    dark = [sum(grey < 128 for grey in row) for row in rows]
    runs = [(length, len(list(same))) for length, same in itertools.groupby(dark) if length]
    # Each sender prints a line at the top, which moves the page down a little.
    return [run for run in runs if run[1] > 30], sum(dark[45:160])


def check_page(pdf):
    """The page looks like the one that was sent."""
    (sent, text), (bars, ink) = shapes(PDF), shapes(pdf)
    assert len(bars) == len(sent) == 3, bars
    assert all(math.dist(*pair) < 5 for pair in zip(sent, bars, strict=True)), bars
    assert 0.8 < ink / text < 1.25, f"the text has {ink} dark pixels instead of {text}"
