"""A phone tree: 1 dials the sales line, and 2 gives the opening hours.

fipple demo call http://localhost:5000/voice --press 1 -- flask --app phone_tree run
"""

import os

from flask import Flask, abort, request
from twilio.request_validator import RequestValidator
from twilio.twiml.voice_response import VoiceResponse

SALES = "+14155550170"

app = Flask(__name__)
validator = RequestValidator(os.environ["API_KEY"])


@app.before_request
def verify_signature() -> None:
    signature = request.headers.get("X-Twilio-Signature", "")
    if not validator.validate(request.url, request.form, signature):
        abort(403)


@app.post("/voice")
def menu() -> str:
    response = VoiceResponse()
    gather = response.gather(action="/choice", num_digits=1)
    gather.say("For sales, press 1. For our opening hours, press 2.")
    response.say("We didn't get that. Goodbye!")
    return str(response)


@app.post("/choice")
def choice() -> str:
    response = VoiceResponse()
    match request.form["Digits"]:
        case "1":
            response.say("Connecting you to sales.")
            response.dial(SALES, action="/dialed", timeout=15)
        case "2":
            response.say("We're open from nine to five.")
        case _:
            response.say("That is not an option.")
            response.redirect("/voice")
    return str(response)


@app.post("/dialed")
def dialed() -> str:
    response = VoiceResponse()
    if request.form["DialCallStatus"] == "completed":
        response.say("Thanks for calling.")
    else:
        response.say("Nobody is available. Please try again later.")
    return str(response)
