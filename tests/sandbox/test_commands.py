"""The demo as a sandbox, and `fipple demo call` and `answer`, with pivots in Kazoo's format."""

import io
import json
import subprocess
import threading
import time
import urllib.request
import wave
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl

import pytest
from websockets.sync.client import connect

from rig.installed import FIPPLE, environment
from rig.sandbox import Party, sandbox
from rig.waiting import wait_for

CALLER, CUSTOMER = "+14155550123", "+14155550177"


def flow(*steps):
    """Each step is a module and its settings."""
    (module, data), *rest = steps
    return {"module": module, "data": data, "children": {"_": flow(*rest)} if rest else {}}


def tts(text):
    return "tts", {"text": text}


class Application(ThreadingHTTPServer):
    """Serves a callflow for each path, or a function of the request's fields that returns one."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.pages, self.requests = {}, []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def add(self, page):
        path = f"/{len(self.pages)}"
        self.pages[path] = page
        return f"http://localhost:{self.server_port}{path}"

    def pivot(self, page):
        return "pivot", {"voice_url": self.add(page), "method": "post"}

    def serve(self, *steps):
        """Returns the arguments that call these steps."""
        return self.add(flow(*steps)), "--format", "kazoo"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        text = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        fields = json.loads(text) if text.startswith("{") else dict(parse_qsl(text))
        self.server.requests.append(fields)
        page = self.server.pages.get(self.path)
        page = page(fields) if callable(page) else page
        body = page if isinstance(page, bytes) else json.dumps(page).encode()
        self.send_response(404 if page is None else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def app():
    return Application()


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    with sandbox(tmp_path_factory.mktemp("demo"), "--rate", "0") as running:
        yield running


def rest(demo, method, path, data=None):
    def send(method, path, data, token=""):
        body = None if data is None else json.dumps({"data": data}).encode()
        url = f"{demo.variables['API_URL']}/v2/{path}"
        headers = {"X-Auth-Token": token} if token else {}
        request = urllib.request.Request(url, body, headers, method=method)
        with urllib.request.urlopen(request, timeout=60) as response:
            return json.load(response)

    token = send("PUT", "api_auth", {"api_key": demo.variables["API_KEY"]})["auth_token"]
    return send(method, f"accounts/{demo.variables['ACCOUNT_ID']}/{path}", data, token)["data"]


def asks_for_an_order(app):
    def status(fields):
        return flow(tts("It's on its way!"), ("say", {"text": f"A{fields['Digits']}"}))

    return tts("Which order?"), ("collect_dtmf", {"max_digits": 6}), app.pivot(status)


def test_the_key_shows_a_trunk_that_is_up(demo):
    assert [it["state"] for it in rest(demo, "GET", "resources/status")] == ["up", "up"]


def test_a_websocket_passes_the_sandboxs_address(demo):
    with connect(demo.variables["API_URL"].replace("http", "ws") + "/v2/events") as socket:
        socket.send(json.dumps({"action": "subscribe", "auth_token": "wrong", "data": {}}))
        assert json.loads(socket.recv(30))["status"] == "error"


def test_the_transcript_is_in_order_and_survives_each_kill(demo, app):
    audio = io.BytesIO()
    with wave.open(audio, "wb") as file:
        file.setparams((1, 2, 8000, 0, "NONE", ""))
        file.writeframes(bytes(1600))
    jingle = app.add(audio.getvalue())
    menu = app.serve(("play", {"id": jingle}), ("collect_dtmf", {}), *asks_for_an_order(app))
    script = "--kill", "--no-input", "--kill", "--press", "47#", "--kill"
    result = demo.call(*menu, "--to", "+13125550100", *script)
    lines = ["kill" if it.startswith("kill node-") else it for it in result["lines"]]
    assert [it for it in lines if it != "kill"] == [
        f"call +13125550100 from {CALLER}",
        "answer",
        f"play {jingle}",
        "silent",
        "say Which order?",
        "press 47#",
        "say It's on its way!",
        "say A four seven",
        "end by the other side (NORMAL_CLEARING)",
    ]
    assert lines.count("kill") == 3 and lines[lines.index("press 47#") + 1] == "kill"
    assert app.requests[-1]["To"] == "+13125550100"
    assert rest(demo, "GET", "")["name"] == "Harbor Bicycles", "the API's URL has survived"


def test_a_kill_waits_until_another_node_is_back(app, tmp_path):
    with sandbox(tmp_path, "--rate", "0", "--nodes", "2") as pair:
        script = "--kill", "--kill", "--press", "47#", "--kill"
        lines = pair.call(*app.serve(*asks_for_an_order(app)), *script)["lines"]
    assert len([it for it in lines if it.startswith("kill node-")]) == 3
    assert lines[-2:] == ["say A four seven", "end by the other side (NORMAL_CLEARING)"]


def test_a_slow_script_keeps_its_turn(demo, app):
    """The second kill needs a takeover, which outlasts the question."""
    question = "collect_dtmf", {"timeout": 100}
    steps = app.serve(question, question, app.pivot(flow(tts("Thanks"))))
    assert demo.call(*steps, "--no-input", "--kill", "--kill", "--press", "4")["said"] == ["Thanks"]
    assert app.requests[-1]["Digits"] == "4"


def test_each_failure_has_its_reason(demo, app):
    missing = f"http://localhost:{app.server_port}/missing"
    hello, order = app.serve(tts("Hello")), app.serve(*asks_for_an_order(app))
    cases = {
        "pivot_failed: The pivot request to": (missing, "--format", "kazoo"),
        "download_failed: The audio at": app.serve(("play", {"id": missing})),
        "WebSocket cannot be reached": app.serve(("stream", {"url": "ws://localhost:9/"})),
        "ended before --press 1": (*hello, "--press", "1"),
        'ended before --expect "Goodbye"': (*hello, "--expect", "Hello", "--expect", "Goodbye"),
        'before --expect "Which"': (*order, "--press", "1#", "--expect", "Which"),
        "has not ended in 1 s": (*app.serve(("sleep", {"duration": 30})), "--timeout", "1"),
        "no callflow for this number": ("+19995550100",),
        "cannot point +12125550100": (*hello, "--to", "+12125550100"),
        "false has failed": ("http://localhost:9/", "--", "false"),
    }
    parties = {why: demo.start("call", *words) for why, words in cases.items()}
    for why, party in parties.items():
        assert why in party.finish(status=1)["error"]


@pytest.mark.parametrize(
    ("words", "why"),
    [
        ("call localhost:5000", "must be a URL"),
        ("call 100 --press x", "digits 0 to 9"),
        ("call 100 --format kazoo", "need a URL"),
        ("call 100 --hang-up --kill", "--kill cannot follow"),
        ("call 100 --demo key@192.0.2.1:80", "KEY@127.0.0.1:PORT"),
        ("answer 100 --busy --press 1 -- true", "needs an answered call"),
        ("answer 100", "nothing could place the call"),
    ],
)
def test_a_wrong_command_line_is_refused(words, why):
    command = [FIPPLE, "demo", *words.split()]
    done = subprocess.run(command, env=environment(), capture_output=True, text=True, timeout=60)
    assert done.returncode == 2 and why in done.stderr, done.stderr


def test_scripts_need_the_key(demo):
    address = demo.variables["FIPPLE_DEMO"].split("@")[1]
    assert "API key" in demo.call("100", "--demo", f"wrong@{address}", status=1)["error"]


def test_a_dialed_party_is_busy_or_talks(demo, app):
    dial = app.serve(("resources", {"to_did": CUSTOMER}), tts("Sorry"))
    callee = demo.start("answer", CUSTOMER, "--busy").reaches("ready")
    lines = demo.call(*dial)["lines"]
    assert lines[1:3] == [f"dial {CUSTOMER}", f"disconnect {CUSTOMER} (USER_BUSY)"]
    assert "say Sorry" in lines and callee.finish()["cause"] == "USER_BUSY"
    lines = demo.call(*dial)["lines"]
    assert f"connect {CUSTOMER}" in lines and "say Sorry" not in lines


def test_a_called_party_presses_digits_or_lets_it_ring(demo, app):
    def call(*script, status=0, **fields):
        callee = demo.start("answer", CUSTOMER, *script).reaches("ready")
        rest(demo, "POST", "calls", {"to": CUSTOMER, **fields})
        return callee.finish(status)

    steps = flow(*asks_for_an_order(app))
    said = call("--press", "8#", "--kill", flow=steps)["said"]
    assert said == ["Which order?", "It's on its way!", "A eight"]
    told = {"status_url": app.add({}), "status_events": ["ringing"]}
    unanswered = call("--no-answer", flow=steps, timeout=5, **told)
    assert app.requests[-1]["Call-Status"] == "ringing"
    assert unanswered["cause"] != "NORMAL_CLEARING" and "answer" not in unanswered["lines"]
    missing = f"http://localhost:{app.server_port}/missing"
    assert "404" in call(status=1, url=missing)["error"]


def test_an_interrupted_command_hangs_up(demo, app):
    party = demo.start("call", *app.serve(tts("Wait"), ("sleep", {"duration": 300}))).reaches("say")
    assert rest(demo, "GET", "channels")
    party.process.terminate()
    assert party.process.wait(30) == 1
    wait_for("the call ends", lambda: not rest(demo, "GET", "channels"))


def test_a_caller_leaves_a_message(demo, app):
    box = rest(demo, "PUT", "vmboxes", {"name": "Comments", "mailbox": "701"})["id"]
    result = demo.call(*app.serve(("voicemail", {"id": box})), "--speak", "3", "--hang-up")
    assert result["lines"][-1].startswith("recorded 3.")
    assert not [line for line in result["lines"] if line.endswith(".wav")], "prompts have texts"
    wait_for("the message is stored", lambda: rest(demo, "GET", f"vmboxes/{box}/messages"))


def test_the_command_starts_and_removes_its_own_sandbox(app, tmp_path):
    words = "call", *app.serve(*asks_for_an_order(app)), "--press", "5#", "--kill"
    variables = {"TMPDIR": str(tmp_path), "FIPPLE_DEMO": ""}
    assert Party(words, variables).finish()["said"][-1] == "A five"
    assert not list(tmp_path.iterdir())


def test_background_callers_never_reach_an_application(app, tmp_path):
    with sandbox(tmp_path, "--rate", "0.1", "--no-chaos") as busy:
        # By then the first four have called, and passed the IVR.
        wait_for("the office gets calls", lambda: rest(busy, "GET", "cdrs"))
        pivot, app.requests = flow(app.pivot({})), []
        for callflow in rest(busy, "GET", "callflows"):
            if "no_match" not in callflow["numbers"]:
                changed = {"numbers": callflow["numbers"], "flow": pivot}
                rest(busy, "POST", f"callflows/{callflow['id']}", changed)
        # The longest pause between two of the next calls.
        time.sleep(10)
        busy.call(busy.variables["DID"])
        assert [it["From"] for it in app.requests] == [CALLER]
