// The generated form of a document.
import { ask, Refusal } from "../api.js";
import { pathOf } from "../documents.js";
import { difference, rebased } from "../flow/edit.js";
import { Advanced, Form, Problems } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { StoredWarnings } from "../parts/warnings.js";
import { changeLogin, session } from "../session.js";
import { useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { useSchemas, writable } from "./all.js";
import { Fields, Group } from "./fields.js";
import { Party } from "./inputs.js";
import { only } from "./read.js";

/**
 * `base` is the document as it was at the first edit. `password` confirms a new login.
 * @typedef {{ base: object, draft: object, password?: string }} Edit
 * @typedef {{ collection: string, path: string, isNew?: boolean,
 *   shows?: (name: string) => boolean }} Subject
 * @typedef {Subject & { document: unknown, label?: string, opens?: boolean }} Section
 */

/** @param {string} path @param {object} patch */
const isOwnLogin = (path, patch) =>
  path === pathOf("users", session?.owner_id ?? "") && ("email" in patch || "password" in patch);

/**
 * Sends only what was edited, so that it undoes no other change.
 * @param {Subject} subject @param {Edit} edit
 */
async function write({ path, isNew }, { base, draft, password } = { base: {}, draft: {} }) {
  const latest = isNew ? base : await ask("GET", path);
  const patch = difference(latest, rebased(base, draft, latest));
  return isOwnLogin(path, patch)
    ? changeLogin("PATCH", path, { ...patch, current_password: password })
    : ask(isNew ? "PUT" : "PATCH", path, patch);
}

/** @param {Subject & { edit?: Edit, change: (edit: Edit) => void }} properties */
function AllFields({ collection, path, isNew, shows = () => true, edit, change }) {
  const [{ data, refusal }, isReady] = [useAnswer(!isNew && path, 5), useSchemas()];
  if (!isReady || !(data || isNew)) return html`<${Waiting} refusal=${refusal} />`;
  const { base = data ?? {}, draft = base, password } = edit ?? {};
  const isShown = (/** @type {string} */ name) => shows(name) && !name.endsWith("_on_creation");
  const confirm = (/** @type {Changed} */ { target }) =>
    change({ base, draft, password: target.value });
  return html`
    <${Party.Provider} value=${["accounts", "users", "devices"].includes(collection) && path}>
      <${Fields} schema=${only(writable(collection), isShown)} value=${draft} path=${[collection]}
        change=${(next = {}) => change({ base, draft: next, password })} />
    </${Party.Provider}>
    ${
      isOwnLogin(path, difference(base, draft)) &&
      html`<label class="field">${t`Current password`}<input type="password" autocomplete="off"
        required onInput=${confirm} /></label>`
    }`;
}

/**
 * Edits the document at `path`, or with `isNew` creates one there. `shows` chooses the fields.
 * @param {Subject & { saved?: (document: Doc) => unknown, beside?: View }} properties
 */
export function GeneratedForm({ saved, beside, ...subject }) {
  const [edit, setEdit] = useState(undefined);
  const submit = async () => {
    const written = await write(subject, edit);
    setEdit(undefined);
    saved?.(written);
  };
  return html`
    <${Form} submit=${submit} button=${t`Save`} done=${edit ? "" : undefined} beside=${beside}>
      <${AllFields} ...${subject} edit=${edit} change=${setEdit} />
    </${Form}>`;
}

/**
 * Puts a document's warnings above its hand-made form, and all of its settings into that form,
 * whose button saves them after its own fields. `others` are further documents.
 * @param {Section & { others?: Section[], children: View }} properties
 */
export function WithAdvanced({ others = [], children, ...own }) {
  const [[edits, setEdits], [problems, setProblems]] = [useState({}), useState({})];
  const [all, [saves, setSaves]] = [[own, ...others], useState(0)];
  const edited = all.filter(({ path }) => edits[path]);
  const save = async () => {
    if (!edited.length) return;
    setProblems({});
    for (const one of edited) {
      await write(one, edits[one.path]).catch(({ message, status, fields }) => {
        setProblems({ [one.path]: fields });
        // The hand-made form may have other fields with these names.
        throw new Refusal(message, status);
      });
    }
    setEdits({});
    // The hand-made form starts again, with the new values.
    setSaves(saves + 1);
  };
  const sections = all.map(
    ({ collection, path, opens, label = t`Advanced` }) => html`
    <${Group} key=${path} kind="advanced" label=${label} path=${[collection]} opens=${opens}>
      <${Problems.Provider} value=${problems[path] ?? {}}>
        <${AllFields} collection=${collection} path=${path} edit=${edits[path]}
          change=${(/** @type {Edit} */ edit) => setEdits({ ...edits, [path]: edit })} />
      </${Problems.Provider}>
    </${Group}>`,
  );
  const advanced = { sections, save, isEdited: edited.length > 0, isSaved: saves > 0 };
  return html`
    ${all.map((one) => html`<${StoredWarnings} key=${one.path} ...${one} />`)}
    <${Advanced.Provider} key=${saves} value=${advanced}>${children}</${Advanced.Provider}>`;
}
