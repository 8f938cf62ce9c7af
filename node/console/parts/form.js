// Forms. The browser keeps what people type, so that nothing is lost when the node refuses it.
import { Refusal } from "../api.js";
import { createContext, html, useContext, useEffect, useRef, useState } from "../ui.js";
import { t } from "../words.js";

/** What is wrong with each field of the form around. */
export const Problems = createContext({});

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
export function useAction() {
  const [state, setState] = useState({});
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
 * `submit` gets the values by the names of the fields. `done` says that it has succeeded.
 * @param {{ submit: (values: Record<string, any>) => Promise<unknown>, button: string,
 *   done?: string, beside?: View, children: View }} properties
 */
export function Form({ submit, button, done = t`Saved`, beside, children }) {
  const [form, { run, reset, isBusy, isDone, refusal }] = [useRef(), useAction()];
  useEffect(() => {
    form.current.querySelectorAll(".wrong").forEach(unfold);
    form.current.querySelector("[aria-invalid=true]")?.focus();
  }, [refusal]);
  useEffect(() => form.current.addEventListener("invalid", (it) => unfold(it.target), true), []);
  const submitted = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const fields = [...form.current.elements].filter(({ name }) => name);
    const valueOf = (/** @type {HTMLInputElement} */ field) =>
      ({ checkbox: field.checked, file: field.files?.[0] })[field.type] ?? field.value;
    run(() => submit(Object.fromEntries(fields.map((field) => [field.name, valueOf(field)]))));
  };
  const has = (/** @type {string} */ name) => form.current.elements.namedItem(name);
  // A hand-made form names a field by the last part of its path.
  const nameOf = (/** @type {string} */ path) =>
    has(path) || form.current.querySelector(".settings") ? path : path.split(".").at(-1);
  const wrong = Object.entries(refusal?.fields ?? {}).map(([path, why]) => [nameOf(path), why]);
  const [problems, isShown] = [
    Object.fromEntries(wrong),
    wrong.length && wrong.every(([name]) => has(name)),
  ];
  return html`
    <form class="fields" ref=${form} onSubmit=${submitted} onInput=${() => isDone && reset()}>
      <${Problems.Provider} value=${problems}>${children}</${Problems.Provider}>
      <${Refused} refusal=${isShown ? undefined : refusal} />
      <div class="buttons">
        <button class="main" aria-disabled=${Boolean(isBusy)}>${button}</button>
        <span class="done" role="status">${isDone && done}</span>
        ${beside}
      </div>
    </form>`;
}

/**
 * An input, with `rows` a text area, or with `options` a choice. `initial` is its first value.
 * @param {{ name: string, label: string, hint?: View, initial?: any, type?: string,
 *   options?: [string, string][], first?: boolean, [attribute: string]: any }} properties
 */
export function Field({ name, label, hint, initial, options, first, ...rest }) {
  const [input, problem] = [useRef(), useContext(Problems)[name]];
  const isBox = rest.type === "checkbox";
  useEffect(() => {
    if (initial !== undefined) input.current[isBox ? "checked" : "value"] = initial;
    if (first) input.current.focus();
  }, []);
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
