// One call of a browser: its SIP dialog, and its sound over WebRTC.
import { randomWord, uriIn } from "./message.js";
import { ring } from "./ringing.js";

/** How long the browser may look for its addresses, in milliseconds. SIP sends them all at once. */
const GATHERS_MS = 1000;

/** @typedef {import("./message.js").Message} Message */
/** @typedef {import("./connection.js").Connection} Connection */

export class Call {
  /** @type {"calling" | "ringing" | "talking" | "ended"} */
  state;
  /** Why it has ended, if not by hanging up: a SIP status, or `microphone`. */
  failure;
  /** When it was answered, in Unix milliseconds. */
  answeredAt = 0;
  /** @type {Dialog} */
  dialog;
  #connection;
  #changed;
  #tag = randomWord();
  #peer = new RTCPeerConnection();
  #speaker = new Audio();
  /** @type {MediaStreamTrack | undefined} */
  #microphone;
  /** The INVITE of a call that rings here. @type {Message | undefined} */
  #invite;
  /** The own INVITE, once the switch has it. */
  #sent;
  /** @type {(() => void) | undefined} */
  #stopRinging;

  /**
   * Calls a number, or rings for an INVITE. `changed` runs after each change of the state.
   * @param {Connection} connection @param {string | Message} party @param {() => void} changed
   */
  constructor(connection, party, changed) {
    [this.#connection, this.#changed] = [connection, changed];
    this.#peer.addEventListener("track", ({ track }) => {
      this.#speaker.srcObject = new MediaStream([track]);
      // The call may end first.
      this.#speaker.play().catch(() => {});
    });
    this.#peer.addEventListener("connectionstatechange", () => {
      if (this.#peer.connectionState === "failed") this.hangUp(408);
    });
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
      this.#stopRinging = ring("incoming");
    }
    connection.calls.set(this.dialog.id, (request) => this.#receive(request));
  }

  get isMuted() {
    return this.#microphone?.enabled === false;
  }

  /** @param {boolean} isMuted */
  mute(isMuted) {
    if (this.#microphone) this.#microphone.enabled = !isMuted;
    this.#changed();
  }

  /** @param {string} keys */
  press(keys) {
    const { dtmf } = this.#peer.getSenders()[0] ?? {};
    if (dtmf?.canInsertDTMF) dtmf.insertDTMF(dtmf.toneBuffer + keys, 160);
  }

  async answer() {
    const invite = this.#invite;
    if (this.state !== "ringing" || this.#peer.remoteDescription) return;
    try {
      await this.#peer.setRemoteDescription({ type: "offer", sdp: invite.body });
      const sdp = (await this.#openMicrophone()) && (await this.#describe());
      if (this.state !== "ringing") return;
      this.#respond(invite, "200 OK", sdp);
      this.#talk();
    } catch {
      this.hangUp(488);
    }
  }

  /** Also declines a call, and stops calling. @param {number | string} [failure] */
  hangUp(failure) {
    if (this.state === "ringing") this.#respond(this.#invite, "486 Busy Here");
    else if (this.state === "talking") this.#connection.post(this.dialog, { method: "BYE" });
    else if (this.state === "calling") this.#cancel();
    this.#end(failure);
  }

  #cancel() {
    if (this.#sent) this.#connection.post(this.dialog, { method: "CANCEL", ...this.#sent });
  }

  async #dial() {
    const sdp = (await this.#openMicrophone()) && (await this.#describe());
    if (this.state !== "calling") return;
    let described;
    const hear = (/** @type {Message} */ { body }) =>
      (described ??= body ? this.#peer.setRemoteDescription({ type: "answer", sdp: body }) : null);
    const invite = { method: "INVITE", sdp };
    const response = await this.#connection.ask(this.dialog, invite, (progress, sent) => {
      this.#sent = sent;
      // The caller has hung up before the switch had the call.
      if (this.state === "ended") return this.#cancel();
      if (progress.body) this.#stopRinging?.();
      else if (progress.status === 180 && !described) this.#stopRinging ??= ring("outgoing");
      hear(progress)?.catch(() => this.hangUp(488));
    });
    if (response.status >= 300) return this.#end(response.status);
    const [to, uri] = [response.header("To"), uriIn(response.header("Contact"))];
    Object.assign(this.dialog, { to, uri });
    this.#connection.post(this.dialog, { method: "ACK", count: this.dialog.count });
    if (this.state !== "calling") {
      this.#connection.post(this.dialog, { method: "BYE" });
      return;
    }
    this.#talk();
    await hear(response);
  }

  /** Ends the call if there is none. */
  async #openMicrophone() {
    const stream = await navigator.mediaDevices?.getUserMedia({ audio: true }).catch(() => {});
    this.#microphone = stream ? stream.getAudioTracks()[0] : undefined;
    if (!stream) this.hangUp("microphone");
    else if (this.state === "ended") this.#microphone.stop();
    else this.#peer.addTrack(this.#microphone, stream);
    return this.state !== "ended";
  }

  /** The own offer or answer. */
  async #describe() {
    await this.#peer.setLocalDescription();
    await new Promise((resolve) => {
      const check = () => this.#peer.iceGatheringState === "complete" && resolve(undefined);
      this.#peer.addEventListener("icegatheringstatechange", check);
      setTimeout(resolve, GATHERS_MS);
      check();
    });
    return this.#peer.localDescription.sdp;
  }

  /** @param {Message} request @param {string} status */
  #respond(request, status, sdp = "") {
    const contact = `Contact: ${this.#connection.contact}`;
    this.#connection.send(request.response(status, this.#tag, [contact], sdp));
  }

  /** @param {Message} request */
  async #receive(request) {
    const { method, body } = request;
    let sdp = method === "INVITE" ? this.#peer.localDescription?.sdp : "";
    if (body && ["INVITE", "UPDATE"].includes(method)) {
      const offered = this.#peer.setRemoteDescription({ type: "offer", sdp: body });
      sdp = await offered.then(() => this.#describe()).catch(() => "");
      if (!sdp) return this.#respond(request, "488 Not Acceptable Here");
    }
    this.#respond(request, "200 OK", sdp);
    const isCancelled = method === "CANCEL" && this.state === "ringing";
    if (isCancelled) this.#respond(this.#invite, "487 Request Terminated");
    if (isCancelled || method === "BYE") this.#end();
  }

  #talk() {
    [this.state, this.answeredAt] = ["talking", Date.now()];
    this.#stopRinging?.();
    this.#changed();
  }

  /** @param {number | string} [failure] */
  #end(failure) {
    if (this.state === "ended") return;
    [this.state, this.failure] = ["ended", failure];
    this.#connection.calls.delete(this.dialog.id);
    this.#stopRinging?.();
    this.#microphone?.stop();
    this.#peer.close();
    this.#changed();
  }
}
