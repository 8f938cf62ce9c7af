"""SIP messages, as far as the tests' own phones and carriers need them."""

import hashlib
import re
import secrets


def md5(text):
    """The hash of digest authentication."""
    return hashlib.md5(text.encode()).hexdigest()


def proof(answer, uri, user, password):
    """The header with which a refused request proves that its sender knows the password."""
    kind = "WWW" if answer.status == 401 else "Proxy"
    given = dict(re.findall(r'(\w+)="([^"]*)"', answer.header(f"{kind}-Authenticate")))
    realm, nonce, unique = given["realm"], given["nonce"], secrets.token_hex(4)
    method = answer.header("CSeq").split()[1]
    known = md5(f"{user}:{realm}:{password}")
    response = md5(f"{known}:{nonce}:00000001:{unique}:auth:{md5(f'{method}:{uri}')}")
    return (
        f"{'Authorization' if kind == 'WWW' else 'Proxy-Authorization'}: "
        f'Digest username="{user}", realm="{realm}", nonce="{nonce}", uri="{uri}", '
        f'response="{response}", algorithm=MD5, qop=auth, nc=00000001, cnonce="{unique}"'
    )


class Message:
    """A SIP request or response."""

    def __init__(self, text):
        self.size = len(text.encode())
        head, _, self.body = text.partition("\r\n\r\n")
        self.start, *self.lines = head.split("\r\n")

    def header(self, name):
        """The value of a header; empty if there is none."""
        start = name.lower() + ":"
        values = [line for line in self.lines if line.lower().startswith(start)]
        return values[0].partition(":")[2].strip() if values else ""

    def all(self, name):
        """The values of a header that can have several."""
        lines = [line for line in self.lines if line.lower().startswith(f"{name.lower()}:")]
        return [one.strip() for line in lines for one in line.partition(":")[2].split(",")]

    @property
    def status(self):
        """The status of a response; 0 for a request."""
        return int(self.start.split()[1]) if self.start.startswith("SIP/2.0 ") else 0

    @property
    def summary(self):
        """What it is, such as `INVITE sip:101@192.0.2.1` or `200 to INVITE`."""
        if self.status:
            return f"{self.status} to {self.header('CSeq').split()[-1]}"
        return self.start.removesuffix(" SIP/2.0")

    @property
    def contact(self):
        """Where the other end wants the next requests."""
        return re.search(r"<([^>]*)>", self.header("Contact"))[1]

    def answer(self, status, headers="", body="", tag="telco"):
        """An answer to this request."""
        vias = [line for line in self.lines if line.lower().startswith(("via:", "record-route:"))]
        same = [f"{name}: {self.header(name)}" for name in ["From", "Call-ID", "CSeq"]]
        to = self.header("To")
        to = to if "tag=" in to else f"{to};tag={tag}"
        lines = [f"SIP/2.0 {status}", *vias, *same, f"To: {to}"]
        return "\r\n".join(lines) + f"\r\n{headers}Content-Length: {len(body)}\r\n\r\n{body}"
