// The reader's own password and second factor.
import { ask } from "../api.js";
import { changeLogin, session } from "../session.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Copy } from "./copy.js";
import { Field, Form, Refused, useAction } from "./form.js";
import { Dialog } from "./layers.js";

const FACTOR = "/v2/session/second_factor";

const CurrentPassword = () => html`
  <${Field} name="current_password" type="password" label=${t`Current password`}
    autocomplete="current-password" required />`;

export function OwnLogin() {
  const [[open, setOpen], { run, result: key, refusal }] = [useState(""), useAction()];
  const [left, close] = [session?.recovery_codes ?? null, () => setOpen("")];
  const enroll = () => run(() => ask("POST", FACTOR, {}).finally(() => setOpen("on")));
  /** @param {string} title @param {View} content */
  const dialog = (title, content) => html`
    <${Dialog} label=${title} close=${close} kind="confirm" keepsInput>
      <h2>${title}</h2>${content}
    </${Dialog}>`;
  const closing = html`<button type="button" onClick=${close}>${t`Close`}</button>`;
  const change = (/** @type {object} */ values) =>
    changeLogin("POST", "/v2/session/password", values);
  const turnOff = (/** @type {object} */ values) =>
    changeLogin("DELETE", FACTOR, values).then(close);
  return html`
    <h2>${t`Your login`}</h2>
    <section class="card fields">
      <p class="connection tone-${left ? "good" : "warn"}">
        <span class="dot" />${
          left === null
            ? t`Two-factor authentication is off.`
            : t`Two-factor authentication is on. Recovery codes left: ${left}.`
        }
      </p>
      <div class="buttons">
        <button onClick=${() => setOpen("password")}>${t`Change password`}</button>
        <button onClick=${enroll}>
          ${left === null ? t`Turn on two-factor authentication` : t`Replace the app and codes`}
        </button>
        ${
          left !== null &&
          html`<button class="danger"
          onClick=${() => setOpen("off")}>${t`Turn off`}</button>`
        }
      </div>
      <${Refused} refusal=${refusal} />
    </section>
    ${
      open === "password" &&
      dialog(
        t`Change password`,
        html`
      <${Form} submit=${change} button=${t`Save`} beside=${closing}>
        <${CurrentPassword} />
        <${Field} name="password" type="password" label=${t`New password`} required
          autocomplete="new-password" hint=${t`At least 10 characters. Your other sessions end.`} />
      </${Form}>`,
      )
    }
    ${
      open === "on" &&
      key &&
      dialog(
        t`Two-factor authentication`,
        html`<${Enrollment} ...${key}
      closing=${closing} />`,
      )
    }
    ${
      open === "off" &&
      dialog(
        t`Turn off two-factor authentication`,
        html`
      <${Form} submit=${turnOff} button=${t`Turn off`} beside=${closing}>
        <${CurrentPassword} />
      </${Form}>`,
      )
    }`;
}

/** @param {{ secret: string, qr_svg: string, closing: View }} properties */
function Enrollment({ secret, qr_svg, closing }) {
  const [codes, setCodes] = useState("");
  const submit = async (/** @type {object} */ values) => {
    const { recovery_codes } = await changeLogin("PUT", FACTOR, { ...values, secret });
    setCodes(recovery_codes.join("\n"));
  };
  if (codes) {
    return html`
      <p>${t`Save these recovery codes now. Each replaces the app once, and they are not shown
        again.`}</p>
      <div class="codes"><${Copy} text=${codes} /></div>
      <div class="buttons">${closing}</div>`;
  }
  return html`
    <p>${t`Scan this with an authenticator app, or enter the key there.`}</p>
    <img src=${`data:image/svg+xml,${encodeURIComponent(qr_svg)}`} width="200" height="200"
      alt=${t`QR code for an authenticator app`} />
    <${Copy} text=${secret} />
    <${Form} submit=${submit} button=${t`Turn on`} beside=${closing}>
      <${Field} name="otp" label=${t`Code from the app`} inputmode="numeric"
        autocomplete="one-time-code" required />
      <${CurrentPassword} />
    </${Form}>`;
}
