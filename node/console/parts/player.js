// Plays messages and recordings.
import { clock, day, span } from "../times.js";
import { html, useRef, useState } from "../ui.js";
import { locale, t } from "../words.js";

const SPEEDS = [1, 1.5, 2];

/** How far a click jumps, in seconds: enough to hear a phone number again. */
const JUMP_S = 10;

/** @param {Sound & { title?: string, onEnded?: () => void, children?: View }} sound */
export function Player({ who, where, at_ms, is_new, path, title = `${who} → ${where}`, ...rest }) {
  const { length_ms = 0 } = rest;
  const { result, text, retrying } = rest.transcription ?? {};
  const failure = retrying
    ? t`Transcription failed, and is being retried.`
    : t`This message could not be transcribed.`;
  const [audio, [speed, setSpeed]] = [useRef(), useState(1)];
  const jump = (/** @type {number} */ seconds, /** @type {string} */ label) => html`
    <button class="quiet" title=${label} onClick=${() => (audio.current.currentTime += seconds)}>
      ${seconds > 0 ? "+" : "−"}${JUMP_S} s
    </button>`;
  const faster = () =>
    setSpeed((audio.current.playbackRate = SPEEDS[(SPEEDS.indexOf(speed) + 1) % SPEEDS.length]));
  return html`
    <li class="sound">
      <div>
        <strong>${title}</strong>${is_new && html`<span class="count">${t`new`}</span>`}
        <small>${day(at_ms)}, ${clock(at_ms)}${length_ms > 0 && ` · ${span(length_ms)}`}</small>
      </div>
      ${text && html`<p class="transcript">${text}</p>`}
      ${result === "error" && html`<p class="transcript hint">${failure}</p>`}
      <audio controls preload="none" src=${path} aria-label=${title} ref=${audio}
        onEnded=${rest.onEnded} />
      <div class="buttons">
        ${jump(-JUMP_S, t`${JUMP_S} seconds back`)}${jump(JUMP_S, t`${JUMP_S} seconds forward`)}
        <button class="quiet" title=${t`Speed`} onClick=${faster}>
          ${speed.toLocaleString(locale)}×
        </button>
        ${rest.children}
      </div>
    </li>`;
}
