r"""Asks two questions, and records a comment. The answers so far are in a cookie.

fipple demo call http://localhost:5000/voice --press 5 --press 3 --speak '2#' \
    -- flask --app survey run
"""

import os

from flask import Flask, abort, request, session
from twilio.request_validator import RequestValidator
from twilio.twiml.voice_response import VoiceResponse

QUESTIONS = ["How was the repair?", "How was the price?"]

app = Flask(__name__)
app.secret_key = os.environ.get("SECRET_KEY") or os.urandom(32)
validator = RequestValidator(os.environ["API_KEY"])


@app.before_request
def verify_signature() -> None:
    signature = request.headers.get("X-Twilio-Signature", "")
    if not validator.validate(request.url, request.form, signature):
        abort(403)


@app.post("/voice")
def start() -> str:
    session["answers"] = []
    return next_question()


@app.post("/answer")
def answer() -> str:
    # A request that is repeated after a takeover has the same cookie, so nothing counts twice.
    if request.form["Digits"] in list("12345"):
        session["answers"] = [*session["answers"], request.form["Digits"]]
    return next_question()


def next_question() -> str:
    response = VoiceResponse()
    if open_questions := QUESTIONS[len(session["answers"]) :]:
        gather = response.gather(action="/answer", num_digits=1)
        gather.say(f"{open_questions[0]} Press 1 to 5.")
    else:
        response.say("Leave a comment after the beep, then press pound.")
        response.record(action="/comment", max_length=60, finish_on_key="#")
    return str(response)


@app.post("/comment")
def comment() -> str:
    call, answers = request.form, " and ".join(session["answers"])
    print(f"{answers}, {call['RecordingDuration']} s at {call['RecordingUrl']}", flush=True)
    response = VoiceResponse()
    response.say(f"You answered {answers}. Thank you!")
    return str(response)
