"""The account in `Machines.unpack`, which has some of everything that a cluster stores."""

import hashlib
import io
import os
import wave


def wav(seconds, rate=8000):
    """Noise, so that no two files are the same."""
    file = io.BytesIO()
    with wave.open(file, "wb") as out:
        out.setparams((1, 2, rate, 0, "NONE", ""))
        out.writeframes(os.urandom(int(rate * seconds) * 2))
    return file.getvalue()


def add_greeting(node, account, seconds=0.2):
    """Uploads audio below an account's path, and returns the path that plays it."""
    media = node.ask("PUT", f"{account}/media", {"name": f"Greeting {os.urandom(4).hex()}"})
    path = f"{account}/media/{media['id']}/raw"
    # The rate at which greetings are stored. A debug build takes minutes to resample these files.
    status, body = node.raw("POST", path, wav(seconds, 16_000), {"Content-Type": "audio/wav"})
    assert status == 200, body
    return path


def audio_hash(node, path):
    """None if the audio is missing."""
    status, body = node.raw("GET", path, headers={"Accept": "audio/wav"})
    return hashlib.sha256(body).hexdigest() if status == 200 else None


class Bakery:
    id = "5d464a5ead41e68fcce051c43189638c"
    path = f"/v2/accounts/{id}"

    def __init__(self, node, greetings=0):
        def listed(path, key):
            return [f"{path}/{one[key]}" for one in node.ask("GET", path)]

        boxes = listed(f"{self.path}/vmboxes", "id")
        messages = [path for box in boxes for path in listed(f"{box}/messages", "media_id")]
        self.recordings = [f"{path}/raw" for path in listed(f"{self.path}/recordings", "id")]
        self.voicemail = [f"{path}/raw" for path in messages]
        self.greetings = [add_greeting(node, self.path) for _ in range(greetings)]

    def contents(self, node):
        """What a node can read. Compare it before and after."""
        audio = self.recordings + self.voicemail + self.greetings
        records = node.ask("GET", "/v2/records?since_ms=0&limit=1000")
        return {
            "records": sorted(record["uuid"] for record in records),
            "ledger": node.run("credit", "ledger", "Bakery"),
            "texts": node.ask("GET", f"{self.path}/sms?created_from=63900000000"),
            "audio": {path: audio_hash(node, path) for path in audio},
            "balance": node.ask("GET", f"{self.path}/credit")["balance"],
        }
