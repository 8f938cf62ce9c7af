// The audio of one call over WebRTC: microphone, speaker, and the descriptions for SIP.

/** How long the browser may look for its addresses, in milliseconds. SIP sends them all at once. */
const GATHERS_MS = 1000;

/** The IDs of the chosen devices; empty for the system's. */
export const devices = { microphone: "", speaker: "" };

export class CallAudio {
  isMuted = false;
  #isHeld = false;
  #peer = new RTCPeerConnection();
  #speaker = new Audio();
  /** @type {MediaStreamTrack | undefined} */
  #microphone;

  /** @param {() => void} failed Runs when the switch can no longer be reached. */
  constructor(failed) {
    this.#peer.addEventListener("track", ({ track }) => {
      this.#speaker.srcObject = new MediaStream([track]);
      // The call may end first.
      this.#speaker.play().catch(() => {});
    });
    this.#peer.addEventListener("connectionstatechange", () => {
      if (this.#peer.connectionState === "failed") failed();
    });
  }

  /** The latest own description. */
  get sdp() {
    return this.#peer.localDescription?.sdp ?? "";
  }

  /** Opens the chosen devices, or the system's if they are gone. False without a microphone. */
  async useDevices() {
    this.#speaker.setSinkId?.(devices.speaker).catch(() => {});
    const open = (/** @type {MediaTrackConstraints | true} */ audio) =>
      navigator.mediaDevices?.getUserMedia({ audio }).catch(() => undefined);
    const chosen = devices.microphone && (await open({ deviceId: { exact: devices.microphone } }));
    const stream = chosen || (await open(true));
    if (!stream) return false;
    const [previous, [track]] = [this.#microphone, stream.getAudioTracks()];
    this.#microphone = track;
    this.#gate();
    // A headset that is unplugged.
    track.addEventListener("ended", () => this.useDevices());
    if (this.#peer.signalingState === "closed") track.stop();
    else if (previous) await this.#peer.getSenders()[0].replaceTrack(track);
    else this.#peer.addTrack(track, stream);
    previous?.stop();
    return true;
  }

  /** @param {boolean} isMuted */
  mute(isMuted) {
    this.isMuted = isMuted;
    this.#gate();
  }

  /** Takes effect here at once, and at the switch with the next offer. @param {boolean} isHeld */
  hold(isHeld) {
    this.#isHeld = this.#speaker.muted = isHeld;
    this.#peer.getTransceivers()[0].direction = isHeld ? "sendonly" : "sendrecv";
    this.#gate();
  }

  #gate() {
    if (this.#microphone) this.#microphone.enabled = !this.isMuted && !this.#isHeld;
  }

  /** @param {string} digits */
  press(digits) {
    const { dtmf } = this.#peer.getSenders()[0] ?? {};
    if (dtmf?.canInsertDTMF) dtmf.insertDTMF(dtmf.toneBuffer + digits, 160);
  }

  /** @param {"offer" | "answer"} type @param {string} sdp */
  accept(type, sdp) {
    return this.#peer.setRemoteDescription({ type, sdp });
  }

  /** The own offer or answer. */
  async describe() {
    await this.#peer.setLocalDescription();
    await new Promise((resolve) => {
      const check = () => this.#peer.iceGatheringState === "complete" && resolve(undefined);
      this.#peer.addEventListener("icegatheringstatechange", check);
      setTimeout(resolve, GATHERS_MS);
      check();
    });
    return this.sdp;
  }

  /** Takes an offer back that the switch has refused. */
  rollBack() {
    return this.#peer.setLocalDescription({ type: "rollback" }).catch(() => {});
  }

  close() {
    this.#microphone?.stop();
    this.#peer.close();
  }
}
