// The phone in the browser, above whichever page is open.
import { useNow } from "../changes.js";
import { KEYS } from "../flow/steps.js";
import { dial, resume, softphone, switchOff, switchOn } from "../softphone.js";
import { html, useEffect, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";

/** @typedef {import("../sip/call.js").Call} Call */

export const SoftphoneSwitch = () => html`
  <button onClick=${softphone.isOn ? switchOff : switchOn}>
    <${Icon} name="call" size="16" />
    ${softphone.isOn ? t`Switch this phone off` : t`Use this browser as my phone`}
  </button>`;

export function Softphone() {
  useEffect(() => void resume(), []);
  const { isOn, call } = softphone;
  if (!isOn) return undefined;
  return html`
    <aside class="softphone card" aria-label=${t`Phone`}>
      ${call && call.state !== "ended" ? html`<${InCall} call=${call} />` : html`<${Idle} />`}
    </aside>`;
}

/** @param {number | string} failure */
const aboutFailure = (failure) =>
  ({
    microphone: t`Allow this page to use the microphone.`,
    403: t`You may not call this number.`,
    404: t`This number does not exist.`,
    480: t`Nobody has answered.`,
    486: t`The number is busy.`,
  })[failure] ?? t`The call has failed (${failure}).`;

function Idle() {
  const [{ isReady, problem, call }, number] = [softphone, useRef()];
  const submitted = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    dial(number.current.value);
  };
  const ready = call?.failure ? aboutFailure(call.failure) : t`Ready for calls`;
  return html`
    <p class="connection tone-${isReady ? "good" : "warn"}" role="status">
      <span class="dot" />${isReady ? ready : problem || t`Connecting…`}
    </p>
    <form class="buttons" onSubmit=${submitted}>
      <input type="tel" ref=${number} aria-label=${t`Number to call`} required />
      <button class="main" disabled=${!isReady}>${t`Dial`}</button>
    </form>`;
}

/** @param {{ call: Call }} properties */
function InCall({ call }) {
  const [now, [hasKeys, setKeys]] = [useNow(), useState(false)];
  const { state, name, number, answeredAt, isMuted } = call;
  const seconds = Math.max(0, Math.floor((now - answeredAt) / 1000));
  const length = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
  const party = name && name !== number ? `${name} (${number})` : number;
  const about = { calling: t`Calling ${party}…`, ringing: t`${party} is calling` }[state];
  return html`
    <p>
      <strong role=${state === "ringing" ? "alert" : "status"}>${about ?? party}</strong>
      ${state === "talking" && html` <small>${length}</small>`}
    </p>
    <div class="buttons">
      ${
        state === "ringing"
          ? html`<button class="main" onClick=${() => call.answer()}>${t`Pick up`}</button>`
          : html`
          <button aria-pressed=${isMuted} onClick=${() => call.mute(!isMuted)}>${t`Mute`}</button>
          <button aria-expanded=${hasKeys} onClick=${() => setKeys(!hasKeys)}>${t`Keys`}</button>`
      }
      <button class="danger" onClick=${() => call.hangUp()}>
        ${state === "ringing" ? t`Decline` : t`Hang up`}
      </button>
    </div>
    ${
      hasKeys &&
      html`
      <div class="keypad">
        ${KEYS.map((key) => html`<button onClick=${() => call.press(key)}>${key}</button>`)}
      </div>`
    }`;
}
