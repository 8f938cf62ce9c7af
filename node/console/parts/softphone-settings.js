// The browser phone's microphone, speaker and desktop notifications.
import { announce } from "../changes.js";
import { devices } from "../sip/audio.js";
import { chooseDevice } from "../softphone.js";
import { html, useEffect, useState } from "../ui.js";
import { t } from "../words.js";

/** Browsers name the devices only while the page may use a microphone. */
async function namedDevices() {
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true }).catch(() => undefined);
  const all = await navigator.mediaDevices.enumerateDevices();
  stream?.getTracks().forEach((track) => track.stop());
  return all.filter(({ deviceId, label }) => label && deviceId !== "default");
}

export function PhoneSettings() {
  const [all, setAll] = useState([]);
  useEffect(() => {
    const read = () => namedDevices().then(setAll);
    read();
    navigator.mediaDevices.addEventListener("devicechange", read);
    return () => navigator.mediaDevices.removeEventListener("devicechange", read);
  }, []);
  /** @param {keyof typeof devices} name @param {MediaDeviceKind} kind @param {string} label */
  const choice = (name, kind, label) => html`
    <label class="field">
      ${label}
      <select onChange=${(/** @type {Changed} */ { target }) => chooseDevice(name, target.value)}>
        <option value="">${t`Default`}</option>
        ${
          /** @type {MediaDeviceInfo[]} */ (all)
            .filter((one) => one.kind === kind)
            .map(
              ({ deviceId: id, label: text }) => html`
          <option key=${id} value=${id} selected=${id === devices[name]}>${text}</option>`,
            )
        }
      </select>
    </label>`;
  const permission = globalThis.Notification?.permission ?? "denied";
  const notifications = {
    default: html`<button onClick=${() => Notification.requestPermission().then(announce)}>
      ${t`Turn on desktop notifications`}</button>`,
    granted: html`<small>${t`Desktop notifications are on.`}</small>`,
    denied: html`<small>${t`The browser does not allow desktop notifications.`}</small>`,
  };
  return html`
    ${choice("microphone", "audioinput", t`Microphone`)}
      ${choice("speaker", "audiooutput", t`Speaker`)}
    ${notifications[permission]}`;
}
