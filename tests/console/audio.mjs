// Browsers that speak and listen, for the tests on a real switch.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { eventually } from "./lab.mjs";

export const SPEECH = "speech or music";

/** What the scripted parties play, in Hz. */
const TONES = { 101: 700, 102: 850, 103: 1000, customer: 1300, mobile: 1450 };

/** Lets a test ask for the loudest frequency in each call that a page plays. */
function tapSpeaker() {
  const { set } = Object.getOwnPropertyDescriptor(HTMLMediaElement.prototype, "srcObject");
  Object.defineProperty(HTMLMediaElement.prototype, "srcObject", {
    set(stream) {
      set.call(this, stream);
      const context = new AudioContext();
      const meter = new AnalyserNode(context, { fftSize: 4096, smoothingTimeConstant: 0 });
      context.createMediaStreamSource(stream).connect(meter);
      const heard = () => {
        if (this.muted) return 0;
        const levels = new Float32Array(meter.frequencyBinCount);
        meter.getFloatFrequencyData(levels);
        const loudest = Math.max(...levels);
        return loudest > -60 ? (levels.indexOf(loudest) * context.sampleRate) / meter.fftSize : 0;
      };
      (window.speakers ??= new Map()).set(this, heard);
    },
  });
}

/** Returns the function that opens such a browser. */
export function speakingBrowsers(lab, open) {
  const voice = join(lab.folder, "voice.wav");
  execFileSync("espeak-ng", [
    "-w",
    voice,
    "Good morning. I would like to know where my parcel is.",
  ]);
  const args = ["--use-fake-device-for-media-stream", `--use-file-for-fake-audio-capture=${voice}`];
  args.push("--allow-loopback-in-peer-connection", "--ignore-certificate-errors");
  return async () => {
    const page = await open({ launch: { args }, permissions: ["microphone", "notifications"] });
    await page.addInitScript(tapSpeaker);
    return page;
  };
}

/** Waits until a browser and a scripted party hear each other, and the browser nobody else. */
export async function talks(peers, page, call, party) {
  await peers("hears_now", call, SPEECH, 1.5);
  await eventually(`the browser hears ${party}`, async () => {
    const all = await page.evaluate(() =>
      [...window.speakers.values()].map((heard) => heard()).filter(Boolean),
    );
    return all.length === 1 && Math.abs(all[0] - TONES[party]) < 15;
  });
}
