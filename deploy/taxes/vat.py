#!/usr/bin/env python3
"""An example of a tax engine: adds value-added tax by the customer's country.

    TAX_SECRET=KEY deploy/taxes/vat.py --listen 127.0.0.1:8300 DE=19 AT=20

docs/provider/taxes.md says how to connect it. It needs only Python's standard library.
"""

import argparse
import hashlib
import hmac
import json
import os
from decimal import ROUND_HALF_UP, Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

# fipple keeps amounts in millionths. Round to cents on the invoice, not for each call.
SMALLEST = Decimal("0.000001")

# A batch has at most 64 KB.
BODY_MAX_BYTES = 1 << 20


def taxes_on(batch: dict, percents: dict[str, Decimal]) -> list[dict]:
    """The taxes on the records of one customer. Put your own rules here."""
    account = batch["account"]
    country = (account["address"] or {}).get("country") or account["country"]
    if country not in percents:
        return []
    return [
        {
            "uuid": record["uuid"],
            "name": f"VAT {percents[country]}%",
            "jurisdiction": country,
            "amount": share(record["price"], percents[country]),
        }
        for record in batch["records"]
    ]


def share(price: str, percent: Decimal) -> str:
    """So many percent of a price."""
    return f"{(Decimal(price) * percent / 100).quantize(SMALLEST, ROUND_HALF_UP):f}"


def serve(address: tuple[str, int], secret: bytes, percents: dict[str, Decimal]) -> None:
    """Answers requests until the program is stopped."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(min(int(self.headers["Content-Length"] or 0), BODY_MAX_BYTES))
            expected = "sha256=" + hmac.new(secret, body, hashlib.sha256).hexdigest()
            signature = self.headers["X-Fipple-Signature"] or ""
            if not hmac.compare_digest(signature.encode(), expected.encode()):
                self.send_error(403, "wrong signature")
                return
            answer = json.dumps({"taxes": taxes_on(json.loads(body), percents)}).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

    ThreadingHTTPServer(address, Handler).serve_forever()


def main() -> None:
    """Reads the command line."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--listen", default="127.0.0.1:8300", metavar="HOST:PORT")
    parser.add_argument("rates", nargs="+", metavar="COUNTRY=PERCENT")
    arguments = parser.parse_args()
    if not os.environ.get("TAX_SECRET"):
        parser.error("set TAX_SECRET to the secret of the webhook")
    try:
        host, port = arguments.listen.rsplit(":", 1)
        address = (host, int(port))
        pairs = (rate.split("=") for rate in arguments.rates)
        percents = {country.upper(): Decimal(percent) for country, percent in pairs}
    except (ValueError, ArithmeticError):
        parser.error("write the address as 127.0.0.1:8300, and each rate as DE=19")
    serve(address, os.environ["TAX_SECRET"].encode(), percents)


if __name__ == "__main__":
    main()
