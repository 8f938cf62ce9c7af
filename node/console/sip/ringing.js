// The tones of a phone that rings, that has a call waiting, and that waits for an answer.

/** The frequency in Hz, and the seconds of the tone and of the whole cycle. */
const TONES = { incoming: [880, 0.8, 2], waiting: [440, 0.3, 5], outgoing: [425, 1, 5] };

/** Returns what stops it. @param {keyof typeof TONES} kind */
export function ring(kind) {
  const [[frequency, toneS, cycleS], context] = [TONES[kind], new AudioContext()];
  const buffer = context.createBuffer(1, cycleS * context.sampleRate, context.sampleRate);
  const samples = buffer.getChannelData(0).subarray(0, toneS * context.sampleRate);
  samples.forEach((_, place) => {
    samples[place] = 0.15 * Math.sin((2 * Math.PI * frequency * place) / context.sampleRate);
  });
  const source = new AudioBufferSourceNode(context, { buffer, loop: true });
  source.connect(context.destination);
  source.start();
  return () => void (context.state === "closed" || context.close().catch(() => {}));
}
