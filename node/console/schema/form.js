// The generated form of a document.
import { ask } from "../api.js";
import { pathOf, reread } from "../documents.js";
import { difference } from "../flow/edit.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { StoredWarnings } from "../parts/warnings.js";
import { changeLogin, openAccount, session } from "../session.js";
import { refresh, useAnswer } from "../store.js";
import { Fragment, html, useState } from "../ui.js";
import { t } from "../words.js";
import { useSchemas, writable } from "./all.js";
import { Fields, Group } from "./fields.js";
import { only } from "./read.js";

/**
 * Edits the document at `path`, or with `isNew` creates one there. `shows` chooses the fields.
 * @param {{ collection: string, path: string, isNew?: boolean, shows?: (name: string) => boolean,
 *   saved?: (document: Doc) => unknown, beside?: View }} properties
 */
export function GeneratedForm({ collection, path, isNew, shows = () => true, saved, beside }) {
  const [{ data, refusal }, isReady] = [useAnswer(!isNew && path, 5), useSchemas()];
  const [edited, setEdited] = useState(undefined);
  if (!isReady || !(data || isNew)) return html`<${Waiting} refusal=${refusal} />`;
  // Only what was edited is sent, so that it undoes nobody else's change.
  const { base = data ?? {}, draft = base } = edited ?? {};
  const patch = difference(base, draft);
  const isOwnLogin =
    path === pathOf("users", session?.owner_id ?? "") && ("email" in patch || "password" in patch);
  const submit = async (/** @type {Doc} */ { current_password }) => {
    const send = isOwnLogin ? changeLogin : ask;
    const written = await send(isNew ? "PUT" : "PATCH", path, { ...patch, current_password });
    if (collection === "accounts") await openAccount(written.id);
    await (collection === "list_entries" ? refresh(/entries/) : reread(collection));
    setEdited(undefined);
    saved?.(written);
  };
  const isShown = (/** @type {string} */ name) => shows(name) && !name.endsWith("_on_creation");
  return html`
    <${Form} submit=${submit} button=${t`Save`} done=${edited ? "" : undefined} beside=${beside}>
      <${Fields} schema=${only(writable(collection), isShown)} value=${draft} path=${[collection]}
        change=${(next = {}) => setEdited({ base, draft: next })} />
      ${
        isOwnLogin &&
        html`<${Field} name="current_password" type="password" label=${t`Current password`}
          autocomplete="off" required />`
      }
    </${Form}>`;
}

/**
 * Puts a document's warnings above its hand-made form, and all of its settings below.
 * @param {{ collection: string, path: string, document: unknown, label?: string,
 *   children?: View }} properties
 */
export function WithAdvanced({ collection, path, document, label = t`Advanced`, children }) {
  // The hand-made form starts again, or saving it would bring back the old values.
  const [saves, setSaves] = useState(0);
  return html`
    <${StoredWarnings} ...${{ collection, path, document }} />
    <${Fragment} key=${saves}>${children}</${Fragment}>
    <${Group} kind="advanced" label=${label} path=${[collection]}>
      <${GeneratedForm} collection=${collection} path=${path} saved=${() => setSaves(saves + 1)} />
    </${Group}>`;
}
