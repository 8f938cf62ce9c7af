// Plays messages and recordings.
import { clock, day, span } from "../times.js";
import { html, useRef, useState } from "../ui.js";
import { locale, t } from "../words.js";
import { Icon, iconButton } from "./icon.js";

const SPEEDS = [1, 1.5, 2];

/** How far a click jumps, in seconds: enough to hear a phone number again. */
const JUMP_S = 10;

/** @param {Sound & { title?: string, onEnded?: () => void, children?: View }} sound */
export function Player({ who, where, at_ms, is_new, path, title = who, ...rest }) {
  const { length_ms = 0 } = rest;
  const { result, text, retrying, over_allowance } = rest.transcription ?? {};
  const failure = over_allowance
    ? t`There is no transcript, because the hourly transcription allowance was used up.`
    : retrying
      ? t`Transcription failed, and is being retried.`
      : t`This message could not be transcribed.`;
  const [audio, [speed, setSpeed]] = [useRef(), useState(1)];
  // The controls appear with the first click, so that a list of messages stays short.
  const [state, setState] = useState("");
  const isPlaying = state === "playing";
  const toggle = () =>
    isPlaying ? audio.current.pause() : audio.current.play().catch(() => setState("paused"));
  const details = [
    `${day(at_ms)}, ${clock(at_ms)}`,
    length_ms > 0 && span(length_ms),
    is_new && t`new`,
  ];
  const jump = (/** @type {number} */ seconds, /** @type {string} */ label) => html`
    <button class="quiet" title=${label} onClick=${() => (audio.current.currentTime += seconds)}>
      ${seconds > 0 ? "+" : "−"}${JUMP_S} s
    </button>`;
  const faster = () =>
    setSpeed((audio.current.playbackRate = SPEEDS[(SPEEDS.indexOf(speed) + 1) % SPEEDS.length]));
  return html`
    <li class="item">
      <button ...${iconButton(isPlaying ? t`Pause` : t`Play`, is_new ? "main" : "")}
        onClick=${toggle}><${Icon} name=${isPlaying ? "pause" : "play"} /></button>
      <span class="who">
        <strong>${title}</strong><small>${details.filter(Boolean).join(" · ")}</small>
        ${where && title === who && html`<small>→ ${where}</small>`}
      </span>
      ${rest.children}
      ${text && html`<p class="transcript">${text}</p>`}
      ${result === "error" && html`<p class="transcript hint">${failure}</p>`}
      <audio controls preload="none" src=${path} aria-label=${title} ref=${audio}
        hidden=${!state} onEnded=${rest.onEnded} onPlay=${() => setState("playing")}
        onPause=${() => setState("paused")} />
      <div class="buttons" hidden=${!state}>
        ${jump(-JUMP_S, t`${JUMP_S} seconds back`)}${jump(JUMP_S, t`${JUMP_S} seconds forward`)}
        <button class="quiet" title=${t`Speed`} onClick=${faster}>
          ${speed.toLocaleString(locale)}×
        </button>
      </div>
    </li>`;
}
