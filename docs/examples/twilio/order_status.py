"""Asks for an order number, and tells its status.

fipple demo call http://localhost:5000/voice --press '4711#' -- flask --app order_status run
"""

import os

from flask import Flask, abort, request
from twilio.request_validator import RequestValidator
from twilio.twiml.voice_response import VoiceResponse

ORDERS = {"4711": "has shipped", "1234": "is being packed"}

app = Flask(__name__)
validator = RequestValidator(os.environ["API_KEY"])


@app.before_request
def verify_signature() -> None:
    signature = request.headers.get("X-Twilio-Signature", "")
    if not validator.validate(request.url, request.form, signature):
        abort(403)


@app.post("/voice")
def ask() -> str:
    response = VoiceResponse()
    gather = response.gather(action="/status", finish_on_key="#")
    gather.say("Enter your order number, then press pound.")
    response.say("Goodbye.")
    return str(response)


@app.post("/status")
def status() -> str:
    response = VoiceResponse()
    number = request.form["Digits"]
    spoken = " ".join(number)
    if number in ORDERS:
        response.say(f"Order {spoken} {ORDERS[number]}.")
    else:
        response.say(f"There is no order {spoken}.")
        response.redirect("/voice")
    return str(response)
