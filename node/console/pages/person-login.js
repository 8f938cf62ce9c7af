// An admin invites a person to the console, or lets them back in.
import { ask } from "../api.js";
import { Copy } from "../parts/copy.js";
import { Refused, useAction } from "../parts/form.js";
import { Confirm } from "../parts/layers.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** @param {{ person: Person, path: string }} properties */
export function PersonLogin({ person, path }) {
  const [{ run, result, refusal }, [isAsking, setAsking]] = [useAction(), useState(false)];
  const invite = () => ask("POST", `${path}/invitation`, {});
  const reset = () => ask("DELETE", `${path}/second_factor`);
  return html`
    <h3>${t`Console login`}</h3>
    <div class="buttons">
      <button onClick=${() => run(invite)}>
        ${person.can_log_in ? t`Send a new invitation` : t`Send an invitation`}
      </button>
      ${
        person.has_second_factor &&
        html`
        <button onClick=${() => setAsking(true)}>${t`Reset two-factor authentication`}</button>`
      }
    </div>
    <${Refused} refusal=${refusal} />
    <div role="status">${
      result &&
      html`
      <p>${
        result.is_sent
          ? t`This link is on its way to ${person.email}:`
          : t`No email can be sent. Give this link to ${result.username} yourself:`
      }</p>
      <${Copy} text=${result.link} />`
    }</div>
    ${
      isAsking &&
      html`
      <${Confirm} title=${t`Reset two-factor authentication`} button=${t`Reset`} action=${reset}
        close=${() => setAsking(false)}>
        <p>${t`The password alone then opens this login. Make sure who is asking.`}</p>
      </${Confirm}>`
    }`;
}
