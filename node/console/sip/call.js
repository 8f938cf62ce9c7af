// One call of a browser: its SIP dialog. The audio does not depend on the WebSocket, so an answered
// call outlives it.
import { CallAudio } from "./audio.js";
import { NO_ANSWER } from "./connection.js";
import { randomWord, uriIn } from "./message.js";
import { ring } from "./ringing.js";

/** How often a request is tried on a new connection, and the pause between, in milliseconds. */
const ATTEMPTS = 60;
const RETRY_MS = 1000;

/** How often a call without its connection asks whether it still exists, in milliseconds. */
const POLL_MS = 2000;

/** Asks FreeSWITCH to say who the other party is after a transfer or a pickup. */
const WANTS_UPDATES = "X-FS-Support: update_display";

/** @typedef {import("./message.js").Message} Message */
/** @typedef {import("./connection.js").Connection} Connection */

const pause = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));
const tagIn = (/** @type {string} */ header) => /;tag=([^;]*)/.exec(header)?.[1];

export class Call {
  /** @type {"calling" | "ringing" | "talking" | "ended"} */
  state;
  /** Why it has ended, if not by hanging up: a SIP status, or `microphone`. */
  failure;
  /** When it was answered, in Unix milliseconds. */
  answeredAt = 0;
  isHeld = false;
  /** @type {Dialog} */
  dialog;
  audio = new CallAudio(() => this.hangUp(408));
  #connection;
  #changed;
  #headers;
  #tag = randomWord();
  /** The INVITE of a call that rings here. @type {Message | undefined} */
  #invite;
  #isAnswering = false;
  /** The own INVITE, once the switch has it. */
  #sent;
  /** A dialog has one offer at a time. @type {Promise<unknown>} */
  #offering = Promise.resolve();
  /** @type {(() => void) | undefined} */
  #stopRinging;

  /**
   * Calls a number, or rings for an INVITE. `changed` runs after each change of the state.
   * @param {Connection} connection @param {string | Message} party @param {() => void} changed
   * @param {{ showsParty?: boolean, isWaiting?: boolean }} [how] `isWaiting`: behind another call.
   */
  constructor(connection, party, changed, { showsParty, isWaiting } = {}) {
    [this.#connection, this.#changed] = [connection, changed];
    this.#headers = showsParty ? [WANTS_UPDATES] : [];
    if (typeof party === "string") {
      [this.state, this.name, this.number] = ["calling", "", party];
      this.dialog = connection.dialog(party);
      this.#dial().catch(() => this.hangUp(488));
    } else {
      const [from, id] = [party.header("From"), party.header("Call-ID")];
      const [own, uri] = [`${party.header("To")};tag=${this.#tag}`, uriIn(party.header("Contact"))];
      [this.state, this.#invite] = ["ringing", party];
      this.name = /^"([^"]*)"/.exec(from)?.[1] ?? "";
      this.number = /sip:([^@;>]*)/.exec(from)?.[1] ?? "";
      this.dialog = { id, uri, from: own, to: from, count: 0 };
      this.#respond(party, "180 Ringing");
      this.#stopRinging = ring(isWaiting ? "waiting" : "incoming");
    }
    connection.calls.set(this.dialog.id, (request, line) => this.#receive(request, line));
    connection.closed.then(() => this.#outlive());
  }

  /** @param {boolean} isMuted */
  mute(isMuted) {
    this.audio.mute(isMuted);
    this.#changed();
  }

  async answer() {
    if (this.state !== "ringing" || this.#isAnswering) return;
    this.#isAnswering = true;
    try {
      await this.audio.accept("offer", this.#invite.body);
      const sdp = await this.#describe();
      if (this.state !== "ringing") return;
      this.#respond(this.#invite, "200 OK", sdp);
      this.#talk();
    } catch {
      this.hangUp(488);
    }
  }

  /** Resolves to whether the switch has agreed. @param {boolean} isHeld */
  hold(isHeld) {
    const offer = async () => {
      if (this.state !== "talking" || this.isHeld === isHeld) return true;
      this.audio.hold(isHeld);
      const invite = { method: "INVITE", headers: this.#headers, sdp: await this.audio.describe() };
      const { status, body, count } = await this.#ask(invite);
      if (status === 200) {
        (await this.#connection.live())?.post(this.dialog, { method: "ACK", count });
        await this.audio.accept("answer", body);
        this.isHeld = isHeld;
      } else {
        await this.audio.rollBack();
        this.audio.hold(this.isHeld);
      }
      this.#changed();
      return status === 200;
    };
    return (this.#offering = this.#offering.then(offer).catch(() => this.state === "ended"));
  }

  /**
   * Hands the other party to a number, or to the other party of a second call (RFC 5589). The
   * switch then ends this call. Resolves to its status.
   * @param {string | Call} target
   */
  async transfer(target) {
    await this.#offering;
    let uri = this.#connection.dialog(typeof target === "string" ? target : target.number).uri;
    if (typeof target !== "string") {
      const { id, from, to } = target.dialog;
      uri += `?Replaces=${encodeURIComponent(`${id};to-tag=${tagIn(to)};from-tag=${tagIn(from)}`)}`;
    }
    const headers = [`Refer-To: <${uri}>`, `Referred-By: ${this.#connection.dialog().to}`];
    return (await this.#ask({ method: "REFER", headers })).status;
  }

  /** Also declines a call, and stops calling. @param {number | string} [failure] */
  hangUp(failure) {
    if (this.state === "ringing") this.#respond(this.#invite, "486 Busy Here");
    const isUp = this.state === "talking";
    const leaving = isUp
      ? this.#ask({ method: "BYE" })
      : this.state === "calling" && this.#cancel();
    this.#end(failure, leaving);
  }

  async #cancel() {
    if (!this.#sent) return;
    (await this.#connection.live())?.post(this.dialog, { method: "CANCEL", ...this.#sent });
  }

  /**
   * Sends a request of the dialog, over a new connection if need be.
   * @param {SipRequest} request
   */
  async #ask(request) {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const line = await this.#connection.live();
      const response = await line?.ask(this.dialog, request);
      if (response?.status === 481) this.#end();
      if (response && response !== NO_ANSWER) return response;
      line?.close();
      if (this.state === "ended" && request.method !== "BYE") break;
      await pause(RETRY_MS);
    }
    return NO_ANSWER;
  }

  /** The switch sends its BYE only over the connection that is gone. */
  async #outlive() {
    if (this.state !== "talking") return this.hangUp(408);
    while (this.state === "talking") {
      await this.#ask({ method: "UPDATE" });
      await pause(POLL_MS);
    }
  }

  async #dial() {
    const sdp = await this.#describe();
    if (this.state !== "calling") return;
    let described;
    const hear = (/** @type {Message} */ { body }) =>
      (described ??= body ? this.audio.accept("answer", body) : null);
    const invite = { method: "INVITE", headers: this.#headers, sdp };
    const response = await this.#connection.ask(this.dialog, invite, (progress, sent) => {
      this.#sent = sent;
      // The caller has hung up before the switch had the call.
      if (this.state === "ended") return this.#cancel();
      if (progress.body) this.#stopRinging?.();
      else if (progress.status === 180 && !described) this.#stopRinging ??= ring("outgoing");
      hear(progress)?.catch(() => this.hangUp(488));
    });
    if (response === NO_ANSWER) return this.hangUp(408);
    if (response.status >= 300) return this.#end(response.status);
    const [to, uri] = [response.header("To"), uriIn(response.header("Contact"))];
    Object.assign(this.dialog, { to, uri });
    this.#connection.post(this.dialog, { method: "ACK", count: response.count });
    if (this.state !== "calling") {
      this.#connection.post(this.dialog, { method: "BYE" });
      return;
    }
    this.#show(response);
    this.#talk();
    await hear(response);
  }

  /** The first offer or answer. Ends the call if there is no microphone. */
  async #describe() {
    if (!(await this.audio.useDevices())) this.hangUp("microphone");
    return this.state === "ended" ? "" : this.audio.describe();
  }

  /** @param {Message} request @param {string} status */
  #respond(request, status, sdp = "", line = this.#connection) {
    const headers = [`Contact: ${line.contact}`, ...this.#headers];
    line.send(request.response(status, this.#tag, headers, sdp));
  }

  /** @param {Message} request @param {Connection} line */
  async #receive(request, line) {
    const { method, body } = request;
    let sdp = method === "INVITE" ? this.audio.sdp : "";
    if (body && ["INVITE", "UPDATE"].includes(method)) {
      const offered = this.audio.accept("offer", body);
      sdp = await offered.then(() => this.audio.describe()).catch(() => "");
      if (!sdp) return this.#respond(request, "488 Not Acceptable Here", "", line);
    }
    this.#respond(request, "200 OK", sdp, line);
    this.#show(request);
    const isCancelled = method === "CANCEL" && this.state === "ringing";
    if (isCancelled) this.#respond(this.#invite, "487 Request Terminated");
    if (isCancelled || method === "BYE") this.#end();
  }

  /** @param {Message} message */
  #show(message) {
    const [name, number] = ["Name", "Number"].map((part) => message.header(`X-FS-Display-${part}`));
    if (!number) return;
    [this.name, this.number] = [name === "Outbound Call" ? "" : name, number];
    this.#changed();
  }

  #talk() {
    [this.state, this.answeredAt] = ["talking", Date.now()];
    this.#stopRinging?.();
    this.#changed();
  }

  /**
   * @param {number | string} [failure]
   * @param {unknown} [leaving] The switch has yet to be told.
   */
  #end(failure, leaving) {
    if (this.state === "ended") return;
    [this.state, this.failure] = ["ended", failure];
    Promise.resolve(leaving).then(() => {
      this.#connection.calls.delete(this.dialog.id);
      this.#connection.release();
    });
    this.#stopRinging?.();
    this.audio.close();
    this.#changed();
  }
}
