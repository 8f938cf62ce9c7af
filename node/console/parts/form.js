// Forms. The browser keeps what people type, so that nothing is lost when the node refuses it.
import { Refusal } from "../api.js";
import { Baseline } from "../edits.js";
import { createContext, html, useContext, useEffect, useMemo, useRef, useState } from "../ui.js";
import { t } from "../words.js";

/** What is wrong with each field of the form around. */
export const Problems = createContext({});

/** The sections that a document's main form shows and saves too: see `WithAdvanced`. */
export const Advanced = createContext(undefined);

/** The `Baseline` of the form around. */
const Shown = createContext(undefined);

/** @param {HTMLInputElement} field */
const valueOf = (field) =>
  ({ checkbox: field.checked, file: field.files?.[0] })[field.type] ?? field.value;

/** Opens the sections that an element is folded away in. @param {Element | null} element */
export function unfold(element) {
  for (; element; element = element.parentElement)
    if (element instanceof HTMLDetailsElement) element.open = true;
}

/**
 * Runs one action at a time, and remembers why it has failed.
 * @returns {{ run: (action: () => Promise<unknown>) => Promise<void>, reset: () => void,
 *   isBusy?: boolean, isDone?: boolean, result?: any, refusal?: Refusal }}
 */
export function useAction(isDone = false) {
  const [state, setState] = useState({ isDone });
  const running = useRef(false);
  /** @param {() => Promise<unknown>} action */
  const run = async (action) => {
    if (running.current) return;
    running.current = true;
    setState({ isBusy: true });
    try {
      setState({ isDone: true, result: await action() });
    } catch (refusal) {
      setState({ refusal: refusal instanceof Refusal ? refusal : new Refusal(refusal.message) });
    }
    running.current = false;
  };
  return { ...state, run, reset: () => setState({}) };
}

/** @param {{ refusal?: Error }} properties */
export const Refused = ({ refusal }) =>
  refusal && html`<p class="refused" role="alert">${refusal.message}</p>`;

/**
 * `submit` gets the values by the names of the inputs, and then the changes, which are all that it
 * may write to an existing document. These are the part of `fields(values)` that was edited, or
 * with `isNew` all of it. `done` says that it has succeeded. `isMain` marks the form of a document
 * that gets its Advanced section.
 * @typedef {import("../edits.js").Values} Values
 * @param {{ submit: (values: Values, changes: Values) => Promise<unknown>, button: string,
 *   fields?: (values: Values) => Values, isNew?: boolean, isMain?: boolean, done?: string,
 *   beside?: View, children: View }} properties
 */
export function Form(properties) {
  const { submit, fields = (values) => values, isNew, isMain } = properties;
  const { button, done = t`Saved`, beside, children } = properties;
  const advanced = isMain ? useContext(Advanced) : undefined;
  const form = useRef();
  const baseline = useMemo(() => new Baseline(fields), []);
  const { run, reset, isBusy, isDone, refusal } = useAction(advanced?.isSaved);
  // It replaces the form that had the focus.
  useEffect(() => isDone && form.current.querySelector(":scope > .buttons > .main").focus(), []);
  useEffect(() => {
    form.current.querySelectorAll(".wrong").forEach(unfold);
    form.current.querySelector("[aria-invalid=true]")?.focus();
  }, [refusal]);
  useEffect(() => form.current.addEventListener("invalid", (it) => unfold(it.target), true), []);
  const ownFields = () =>
    [...form.current.elements].filter((it) => it.name && !it.closest(".advanced"));
  const typed = () => isDone && reset();
  const submitted = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const values = Object.fromEntries(ownFields().map((field) => [field.name, valueOf(field)]));
    run(async () => {
      await baseline.save(fields, values, (changes) =>
        submit(values, isNew ? fields(values) : changes),
      );
      await advanced?.save();
    });
  };
  const has = (/** @type {string} */ name) => ownFields().some((it) => it.name === name);
  // A hand-made form names a field by the last part of its path.
  const nameOf = (/** @type {string} */ path) =>
    has(path) || form.current.querySelector(":scope > .settings") ? path : path.split(".").at(-1);
  const wrong = Object.entries(refusal?.fields ?? {}).map(([path, why]) => [nameOf(path), why]);
  const [problems, isShown] = [
    Object.fromEntries(wrong),
    wrong.length && wrong.every(([name]) => has(name)),
  ];
  return html`
    <form class="fields" ref=${form} onSubmit=${submitted} onInput=${typed}>
      <${Shown.Provider} value=${baseline}>
        <${Problems.Provider} value=${problems}>${children}</${Problems.Provider}>
      </${Shown.Provider}>
      ${advanced?.sections}
      <${Refused} refusal=${isShown ? undefined : refusal} />
      <div class="buttons">
        <button class="main" aria-disabled=${Boolean(isBusy)}>${button}</button>
        <span class="done" role="status">${isDone && !advanced?.isEdited && done}</span>
        ${beside}
      </div>
    </form>`;
}

/**
 * An input, with `rows` a text area, or with `options` a choice. `initial` is the stored value,
 * which it follows until somebody edits it.
 * @param {{ name: string, label: string, hint?: View, initial?: any, type?: string,
 *   options?: [string, string][], first?: boolean, [attribute: string]: any }} properties
 */
export function Field({ name, label, hint, initial, options, first, ...rest }) {
  const [input, problem] = [useRef(), useContext(Problems)[name]];
  const isBox = rest.type === "checkbox";
  const shown = useContext(Shown)?.values;
  const isDrawn = useRef(false);
  useEffect(() => {
    const field = input.current;
    const show = (/** @type {unknown} */ value) => (field[isBox ? "checked" : "value"] = value);
    if (!isDrawn.current) {
      isDrawn.current = true;
      if (initial !== undefined) show(initial);
      if (first) field.focus();
      if (shown) shown[name] = valueOf(field);
    } else if (shown?.[name] === valueOf(field) && !rest.onChange && !rest.onInput) {
      // One with a listener stays, because the form keeps state that has to match it.
      show(initial ?? "");
      shown[name] = valueOf(field);
    }
  }, [initial]);
  const [id, noteId] = [`field-${name}`, `note-${name}`];
  const shared = { ...rest, id, name, ref: input, "aria-invalid": Boolean(problem) };
  shared["aria-describedby"] = problem || hint ? noteId : undefined;
  return html`
    <div class=${isBox ? "field box" : "field"}>
      <label for=${id}>${label}</label>
      ${
        options
          ? html`<select ...${shared}>
            ${options.map(([value, text]) => html`<option value=${value}>${text}</option>`)}
          </select>`
          : rest.rows
            ? html`<textarea ...${shared} />`
            : html`<input ...${shared} />`
      }
      ${
        (problem || hint) &&
        html`<small id=${noteId} class=${problem ? "wrong" : ""}>${problem ?? hint}</small>`
      }
    </div>`;
}

/** A time zone, which also says how people there dial. @param {{ initial?: string }} properties */
export function ZoneField({ initial = Intl.DateTimeFormat().resolvedOptions().timeZone }) {
  // UTC belongs to no country, so people have to choose.
  const chosen = /^(UTC|Etc\/)/.test(initial) ? "" : initial;
  const zones = new Set([chosen, ...Intl.supportedValuesOf("timeZone")].toSorted());
  const options = [...zones].map((zone) => [zone, zone.replaceAll("_", " ") || t`Choose…`]);
  const hint = t`It also tells the country: how people dial, and the emergency numbers.`;
  return html`<${Field} name="timezone" label=${t`Time zone`} hint=${hint} options=${options}
    initial=${chosen} required />`;
}
