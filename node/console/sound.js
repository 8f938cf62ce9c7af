// Sounds that the browser makes or converts: it decodes more formats than the node does.

/** Samples a second, as the node keeps them. */
const RATE = 16_000;

/** Any sound that the browser can play, as WAV with one channel. @param {Blob} sound */
export async function toWav(sound) {
  const decoded = await new OfflineAudioContext(1, 1, RATE).decodeAudioData(
    await sound.arrayBuffer(),
  );
  const channels = Array.from({ length: decoded.numberOfChannels }, (_, place) =>
    decoded.getChannelData(place),
  );
  const samples = Int16Array.from({ length: decoded.length }, (_, at) => {
    const mixed = channels.reduce((sum, channel) => sum + channel[at], 0) / channels.length;
    return Math.max(-1, Math.min(1, mixed)) * 0x7fff;
  });
  const [long, short] = [Uint32Array, Uint16Array].map((Kind) => Kind.of.bind(Kind));
  const format = [long(16), short(1, 1), long(RATE, 2 * RATE), short(2, 16)];
  const bytes = samples.byteLength;
  const parts = ["RIFF", long(36 + bytes), "WAVEfmt ", ...format, "data", long(bytes), samples];
  return new Blob(parts, { type: "audio/wav" });
}

/** Records from the microphone. Returns the function that stops, and gives the recording. */
export async function record() {
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true });
  const recorder = new MediaRecorder(stream);
  /** @type {Promise<Blob>} */
  const recorded = new Promise((resolve) => {
    recorder.addEventListener("dataavailable", ({ data }) => resolve(data));
  });
  recorder.start();
  return async () => {
    recorder.stop();
    stream.getTracks().forEach((track) => track.stop());
    return toWav(await recorded);
  };
}
