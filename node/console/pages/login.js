// Logging in, and becoming an operator by the link from `fipple console`.
import { go } from "../address.js";
import { Refusal } from "../api.js";
import { WithCommands } from "../parts/copy.js";
import { Field, Form } from "../parts/form.js";
import { Alone } from "../parts/frame.js";
import { logIn, session } from "../session.js";
import { html } from "../ui.js";
import { list, t } from "../words.js";

/** @param {{ code?: string }} properties */
export function Login({ code }) {
  if (!isSecureContext) return html`<${Unencrypted} />`;
  return code ? html`<${Invitation} code=${code} />` : html`<${Password} />`;
}

/** Replaces the node's word for wrong credentials. @param {string} message */
const saying = (message) => (/** @type {Refusal} */ refusal) => {
  throw refusal.status === 401 ? new Refusal(message) : refusal;
};

function Password() {
  const wrong = session.full_members
    ? t`Operators cannot log in here, because an edge does not keep their passwords. If you work in
      this office, check your name and password.`
    : t`The name, the password or the office is wrong.`;
  const advice = session.full_members
    ? t`This node is an edge. Operators log in at ${list(session.full_members)}.`
    : t`Operators without a password run \`fipple console\` on the machine of a node.`;
  return html`
    <${Alone} title=${t`Log in`}>
      <${Form} submit=${(values) => logIn(values).catch(saying(wrong))} button=${t`Log in`}>
        <${Field} name="name" label=${t`Name`} autocomplete="username" autocapitalize="none"
          required first />
        <${Field} name="password" label=${t`Password`} type="password"
          autocomplete="current-password" required />
        <${Field} name="account" label=${t`Office`}
          hint=${t`Only for employees, and only if there are several offices.`} />
      </${Form}>
      <p class="hint"><${WithCommands} text=${advice} /></p>
    </${Alone}>`;
}

/** @param {{ code: string }} properties */
function Invitation({ code }) {
  const wrong = t`This link was used, or it is too old. Run “fipple console” for a new one.`;
  const submit = async (/** @type {{ name: string, password: string }} */ values) => {
    // The page starts again if somebody else was logged in, and must not show this form then.
    history.replaceState(null, "", session.role ? "/" : location.href);
    await logIn({ ...values, code }).catch(saying(wrong));
    go("/", { replace: true });
  };
  return html`
    <${Alone} title=${t`Welcome to fipple`}
      about=${t`Choose your login. As an operator, you may change everything.`}>
      <${Form} submit=${submit} button=${t`Continue`}>
        <${Field} name="name" label=${t`Name`} autocomplete="username" autocapitalize="none"
          required first />
        <${Field} name="password" label=${t`Password`} type="password" autocomplete="new-password"
          hint=${t`At least 10 characters.`} required />
      </${Form}>
    </${Alone}>`;
}

/** No password goes over a network in plain text. */
function Unencrypted() {
  const port = location.port || "80";
  const tunnel = t`Run \`ssh -L 8000:127.0.0.1:${port} ${location.hostname}\` on your computer, and
    open http://127.0.0.1:8000. There you can turn on HTTPS.`;
  const url = session.https_url;
  return html`
    <${Alone} title=${t`This connection is not encrypted`}
      about=${t`Others on the network could read your password.`}>
      ${
        url
          ? html`<a class="button main" href=${url + location.pathname + location.hash}>${url}</a>`
          : html`<p><${WithCommands} text=${tunnel} /></p>`
      }
    </${Alone}>`;
}
