// Who may change everything.
import { ask } from "../api.js";
import { Copy } from "../parts/copy.js";
import { Refused, useAction } from "../parts/form.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { OwnLogin } from "../parts/own-login.js";
import { session } from "../session.js";
import { useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

const PATH = "/v2/operators";

export function Operators() {
  const { data: operators, refusal } = useAnswer(PATH, 10);
  const [inviting, [leaver, setLeaver]] = [useAction(), useState()];
  if (!operators) return html`<${Waiting} refusal=${refusal} />`;
  const invite = () => inviting.run(() => ask("POST", `${PATH}/invitation`, {}));
  const remove = () => ask("DELETE", `${PATH}/${encodeURIComponent(leaver)}`);
  const { code, https_url, valid_minutes } = inviting.result ?? {};
  return html`
    <div class="page narrow">
      <header class="head">
        <div>
          <h1>${t`Operators`}</h1>
          <p>${t`They may change everything, in all offices.`}</p>
        </div>
        <button class="main" onClick=${invite}>${t`Invite somebody`}</button>
      </header>
      <${Refused} refusal=${inviting.refusal} />
      <div role="status">${
        code &&
        html`
        <div class="card">
          <${Copy} text="${https_url ?? location.origin}/#${code}" />
          <p class="hint">${t`This link works once, within ${valid_minutes} minutes. An operator who
            enters an existing name there gets a new password.`}</p>
        </div>`
      }
      </div>
      <ul class="rows">
        ${operators.map(
          ({ name }) => html`
          <li key=${name} class="operator">
            <strong>${name}</strong>
            ${
              name === session.name
                ? html`<small>${t`That is you.`}</small>`
                : html`
              <button class="danger" onClick=${() => setLeaver(name)}>${t`Remove`}</button>`
            }
          </li>`,
        )}
      </ul>
      <${OwnLogin} />
      ${
        leaver &&
        html`
        <${Confirm} title=${t`Remove ${leaver}?`} button=${t`Remove`} action=${remove}
          close=${() => setLeaver(undefined)}>
          <p>${t`The login stops working at once.`}</p>
        </${Confirm}>`
      }
    </div>`;
}
