r"""A conference that starts when its moderator joins, and ends when they leave.

flask --app conference run &
fipple demo call http://localhost:5000/voice --press '#' &
fipple demo call http://localhost:5000/voice --from +14155550124 --press '2468#' \
    --expect 'join +' --wait 2 --hang-up
"""

import os

from flask import Flask, abort, request
from twilio.request_validator import RequestValidator
from twilio.twiml.voice_response import VoiceResponse

MODERATOR_PIN = os.environ.get("MODERATOR_PIN", "2468")

app = Flask(__name__)
validator = RequestValidator(os.environ["API_KEY"])


@app.before_request
def verify_signature() -> None:
    signature = request.headers.get("X-Twilio-Signature", "")
    if not validator.validate(request.url, request.form, signature):
        abort(403)


@app.post("/voice")
def welcome() -> str:
    response = VoiceResponse()
    gather = response.gather(action="/join", action_on_empty_result=True)
    gather.say("Press pound to join. If you are the moderator, enter your PIN first.")
    return str(response)


@app.post("/join")
def join() -> str:
    is_moderator = request.form.get("Digits") == MODERATOR_PIN
    response = VoiceResponse()
    response.say("You are the moderator." if is_moderator else "Please wait for the moderator.")
    response.dial().conference(
        "standup",
        start_conference_on_enter=is_moderator,
        end_conference_on_exit=is_moderator,
    )
    response.say("The conference has ended.")
    return str(response)
