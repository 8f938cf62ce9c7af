// The phone in the browser, below whichever page is open.
import { formatParty, lastDigits } from "../calls.js";
import { useChanges, useNow } from "../changes.js";
import { useColleagues, useContacts } from "../directory.js";
import { KEYS } from "../flow/steps.js";
import {
  answer,
  currentCall,
  resume,
  softphone,
  switchOff,
  switchOn,
  toggleHold,
  transfer,
} from "../softphone.js";
import { span } from "../times.js";
import { html, useEffect, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";
import { Dialer, Parked } from "./softphone-directory.js";
import { PhoneSettings } from "./softphone-settings.js";

/** @typedef {import("../sip/call.js").Call} Call */

export const SoftphoneSwitch = () => html`
  <button onClick=${softphone.isOn ? switchOff : switchOn}>
    <${Icon} name="call" size="16" />
    ${softphone.isOn ? t`Switch this phone off` : t`Use this browser as my phone`}
  </button>`;

export function Softphone() {
  useChanges();
  useEffect(() => void resume(), []);
  return softphone.isOn && html`<${Phone} />`;
}

/** Alt+P leads to Answer, or else to the number field. @param {KeyboardEvent} event */
function focusPhone(event) {
  if (!event.altKey || event.ctrlKey || event.code !== "KeyP") return;
  event.preventDefault();
  const find = (/** @type {string} */ part) => document.querySelector(`.softphone ${part}`);
  /** @type {HTMLElement} */ (find(".answer") ?? find("input")).focus();
}

function Phone() {
  useEffect(() => {
    addEventListener("keydown", focusPhone);
    return () => removeEventListener("keydown", focusPhone);
  }, []);
  const [{ isReady, problem, trouble, calls }, [open, setOpen]] = [softphone, useState("")];
  const { colleagues = [], codes, parked } = useColleagues();
  const entries = [...colleagues, ...useContacts(calls.at(-1)?.number ?? "")];
  /** @param {string} name @param {string} icon @param {string} label */
  const toggle = (name, icon, label) => html`
    <button class="quiet" aria-label=${label} title=${label} aria-expanded=${open === name}
      onClick=${() => setOpen(open === name ? "" : name)}><${Icon} name=${icon}
        size="16" /></button>`;
  const partyOf = (/** @type {Call} */ { name, number }) => {
    const known = entries.find(({ extension }) => lastDigits(extension) === lastDigits(number));
    // A queue's name, or a prefix, stays.
    const shown = /\p{L}/u.test(name) ? name : known?.name;
    return formatParty(shown ? `${shown} (${formatParty(number)})` : number);
  };
  const ready = trouble || (calls.length ? t`Connected` : t`Ready for calls`);
  const status = html`
    <p class="connection tone-${isReady && !trouble ? "good" : "warn"}" role="status">
      <span class="dot" />${isReady ? ready : problem || t`Connecting…`}
    </p>`;
  return html`
    <aside class="softphone" aria-label=${t`Phone`}>
      <${Dialer} colleagues=${colleagues} codes=${codes} showsAll=${open === "directory"}
        status=${status}>
        ${toggle("directory", "book", t`Directory`)}
        ${toggle("settings", "sound", t`Audio and notifications`)}
      </${Dialer}>
      ${open === "settings" && html`<div class="devices"><${PhoneSettings} /></div>`}
      ${calls.map(
        (call) => html`
        <${Line} key=${call.dialog.id} call=${call} partyOf=${partyOf} parkCode=${codes.park} />`,
      )}
      <${Parked} parked=${parked} codes=${codes} />
    </aside>`;
}

/** Says who calls where a hidden tab can: in its title, and on the desktop. @param {string} text */
function alert(text) {
  const prefix = `📞 ${text} · `;
  document.title = prefix + document.title;
  /** @type {Notification | undefined} */
  let shown;
  try {
    if (!document.hasFocus()) shown = new Notification(text, { requireInteraction: true });
    shown?.addEventListener("click", () => focus());
  } catch {
    // Mobile browsers have none.
  }
  return () => {
    document.title = document.title.replace(prefix, "");
    shown?.close();
  };
}

/** @param {{ call: Call, partyOf: (call: Call) => string, parkCode?: string }} properties */
function Line({ call, partyOf, parkCode }) {
  const [now, [hasKeypad, setKeypad]] = [useNow(), useState(false)];
  const [{ state, isHeld, answeredAt, audio }, party] = [call, partyOf(call)];
  const isRinging = state === "ringing";
  const title = isRinging
    ? t`${party} is calling`
    : state === "calling"
      ? t`Calling ${party}…`
      : party;
  useEffect(() => (isRinging ? alert(title) : undefined), [isRinging]);
  // On a small screen, the other calls can fill the phone.
  const line = useRef();
  useEffect(() => void line.current.scrollIntoView({ block: "nearest" }), []);
  const active = currentCall();
  const consulted = isHeld && active && !active.isHeld ? active : undefined;
  /** @param {string} text @param {() => unknown} action @param {string} [kind] */
  const button = (text, action, kind) =>
    html`<button class=${kind} onClick=${action}>${text}</button>`;
  return html`
    <section class="buttons tone-${state === "talking" && !isHeld ? "good" : "warn"}"
      aria-label=${party} ref=${line}>
      <${Icon} name=${isHeld ? "pause" : "call"} size="20" />
      <p>
        <strong role=${isRinging ? "alert" : "status"}>${title}</strong>
        ${
          state === "talking" &&
          html` <small>${span(now - answeredAt)}${isHeld && ` · ${t`On hold`}`}</small>`
        }
      </p>
      <div class="buttons">
        ${isRinging && button(t`Answer`, () => answer(call), "main answer")}
        ${
          !isRinging &&
          !isHeld &&
          html`
          <button aria-pressed=${audio.isMuted}
            onClick=${() => call.mute(!audio.isMuted)}>${t`Mute`}</button>
          <button aria-expanded=${hasKeypad}
            onClick=${() => setKeypad(!hasKeypad)}>${t`Keypad`}</button>`
        }
        ${state === "talking" && button(isHeld ? t`Resume` : t`Hold`, () => toggleHold(call))}
        ${state === "talking" && parkCode && button(t`Park`, () => transfer(call, parkCode))}
        ${
          consulted &&
          button(t`Transfer to ${partyOf(consulted)}`, () => transfer(call, consulted), "main")
        }
        ${button(isRinging ? t`Decline` : t`Hang up`, () => call.hangUp(), "danger")}
      </div>
      ${
        hasKeypad &&
        !isHeld &&
        html`
        <div class="keypad">${KEYS.map((key) => button(key, () => audio.press(key)))}</div>`
      }
    </section>`;
}
