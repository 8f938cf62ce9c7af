// Logging in: with a password, by an emailed link, or by the link from `fipple console`.
import { go } from "../address.js";
import { Refusal, ask } from "../api.js";
import { WithCommands } from "../parts/copy.js";
import { Field, Form } from "../parts/form.js";
import { Alone } from "../parts/frame.js";
import { logIn, session } from "../session.js";
import { html, useState } from "../ui.js";
import { list, t } from "../words.js";

/** @param {{ code?: string, link?: string }} properties */
export function Login({ code, link }) {
  const [isForgotten, setForgotten] = useState(false);
  if (!isSecureContext) return html`<${Unencrypted} />`;
  if (code) return html`<${Invitation} code=${code} />`;
  if (link) return html`<${NewPassword} link=${link} />`;
  return html`<${isForgotten ? Forgotten : Password} toggle=${() => setForgotten(!isForgotten)} />`;
}

/** Replaces the node's word for wrong credentials. @param {string} message */
const saying = (message) => (/** @type {Refusal} */ refusal) => {
  throw refusal.status === 401 ? new Refusal(message) : refusal;
};

/** A login, and the field for the second factor once the node has asked for it. */
function useLogin(/** @type {string} */ wrong) {
  const [needsCode, setNeedsCode] = useState(false);
  const attempt = (/** @type {Record<string, string>} */ login) =>
    logIn(login).then(
      () => true,
      (refusal) => {
        if (refusal.code !== "second_factor_required") saying(wrong)(refusal);
        if (needsCode) throw refusal;
        setNeedsCode(true);
      },
    );
  const codeField =
    needsCode &&
    html`<${Field} name="otp" label=${t`Code from the app`} autocomplete="one-time-code" required
      first hint=${t`Without the app, enter a recovery code.`} />`;
  return { attempt, codeField };
}

const NameField = () => html`
  <${Field} name="name" label=${t`Email or username`} autocomplete="username" autocapitalize="none"
    required first />`;

const OfficeField = () => html`
  <${Field} name="account" label=${t`Office`}
    hint=${t`Only with a username, and only if there are several offices.`} />`;

/** @param {{ toggle: () => void }} properties */
function Password({ toggle }) {
  const { attempt, codeField } = useLogin(
    session.full_members
      ? t`Operators cannot log in here, because an edge does not keep their passwords. If you work
        in this office, check your name and password.`
      : t`The name, the password or the office is wrong.`,
  );
  const advice = session.full_members
    ? t`Operators log in at ${list(session.full_members)}.`
    : t`Operators without a password run \`fipple console\` on the server.`;
  const forgot = html`
    <button type="button" class="quiet" onClick=${toggle}>${t`Forgot your password?`}</button>`;
  return html`
    <${Alone} title=${t`Log in`}>
      <${Form} submit=${attempt} button=${t`Log in`} done="" beside=${forgot}>
        <${NameField} />
        <${Field} name="password" label=${t`Password`} type="password"
          autocomplete="current-password" required />
        <${OfficeField} />${codeField}
      </${Form}>
      <p class="hint"><${WithCommands} text=${advice} /></p>
    </${Alone}>`;
}

/** @param {{ toggle: () => void }} properties */
function Forgotten({ toggle }) {
  const back = html`<button type="button" class="quiet" onClick=${toggle}>${t`Back`}</button>`;
  return html`
    <${Alone} title=${t`Reset your password`}>
      <${Form} submit=${(values) => ask("PUT", "/v2/session/recovery", values)} beside=${back}
        button=${t`Email me a link`}
          done=${t`If this login has an email address, the link is on its way.`}>
        <${NameField} /><${OfficeField} />
      </${Form}>
    </${Alone}>`;
}

/** @param {{ link: string }} properties */
function NewPassword({ link }) {
  const { attempt, codeField } = useLogin(
    t`This link was used, or it is too old. Ask for a new one.`,
  );
  const submit = async (/** @type {Record<string, string>} */ values) => {
    // The page starts again if somebody else was logged in, and must not show this form then.
    const here = location.href;
    history.replaceState(null, "", session.role ? "/" : here);
    const isIn = await attempt({ ...values, link }).catch((refusal) => {
      history.replaceState(null, "", here);
      throw refusal;
    });
    go(isIn ? "/" : here, { replace: true });
  };
  const cancel = html`<a class="button quiet" href="/">${t`Cancel`}</a>`;
  return html`
    <${Alone} title=${t`Choose your password`}>
      <${Form} submit=${submit} button=${t`Continue`} done="" beside=${cancel}>
        <${Field} name="password" label=${t`New password`} type="password" required first
          autocomplete="new-password" hint=${t`At least 10 characters.`} />
        ${codeField}
      </${Form}>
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
          ? html`<a class="button main"
            href=${url + location.pathname + location.search + location.hash}>${url}</a>`
          : html`<p><${WithCommands} text=${tunnel} /></p>`
      }
    </${Alone}>`;
}
