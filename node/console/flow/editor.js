// What happens to the calls of a number, as a tree that people edit.
import { go } from "../address.js";
import { entriesIn, pathOf } from "../documents.js";
import { Deletion } from "../parts/collection.js";
import { Finder } from "../parts/finder.js";
import { Problems, Refused, useAction } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { UsedBy } from "../parts/used-by.js";
import { Warnings, useWarnings } from "../parts/warnings.js";
import { writable } from "../schema/all.js";
import { Fields, Group } from "../schema/fields.js";
import { only } from "../schema/read.js";
import { account } from "../session.js";
import { html, useEffect, useMemo, useRef, useState } from "../ui.js";
import { stated, t } from "../words.js";
import * as edit from "./edit.js";
import { isBlock, isStarCode, numbersOf, patternOf } from "./numbers.js";
import { located } from "./problems.js";
import { useQuestion } from "./question.js";
import { CONFLICT, differs, draftOf, saveCallflow } from "./saving.js";
import { Settings } from "./settings.js";
import { kindOf, palette } from "./steps.js";
import { Tree } from "./tree.js";

/** How many changes can be undone. */
const UNDO_MAX = 100;

/** What is not saved yet, by account and callflow. It stays while people look at other pages. */
const unsaved = new Map();
addEventListener("beforeunload", (event) => unsaved.size && event.preventDefault());

/** A draft with its history. While it has no changes, it follows the callflow. */
function useDraft(/** @type {string} */ name, /** @type {Draft} */ stored) {
  const [state, setState] = useState(unsaved.get(name));
  const { base = stored, draft = stored, past = [], future = [] } = state ?? {};
  const set = (/** @type {object} */ next) => {
    const whole = next && { base, draft, past, future, ...next };
    if (whole && differs(base, whole.draft)) unsaved.set(name, whole);
    else unsaved.delete(name);
    setState(whole);
  };
  return {
    base,
    draft,
    isChanged: differs(base, draft),
    change: (/** @type {Partial<Draft>} */ fields) =>
      set({ draft: { ...draft, ...fields }, past: [...past, draft].slice(-UNDO_MAX), future: [] }),
    keep: (/** @type {Draft} */ next) => set({ draft: next }),
    reset: () => set(undefined),
    undo:
      past.length > 0 &&
      (() => set({ draft: past.at(-1), past: past.slice(0, -1), future: [draft, ...future] })),
    redo:
      future.length > 0 &&
      (() => set({ draft: future[0], past: [...past, draft], future: future.slice(1) })),
  };
}

/**
 * A new callflow has no ID. `opens` is the place of the step to begin with.
 * @param {{ callflow: Doc, things: Things, opens?: string[] }} properties
 */
export function Editor({ callflow, things, opens }) {
  const { id } = callflow;
  const stored = useMemo(() => draftOf(callflow), [JSON.stringify(callflow)]);
  const { base, draft, isChanged, change, keep, reset, undo, redo } = useDraft(
    `${account.id}/${id ?? location.search}`,
    stored,
  );
  const [[chosen, choose], [adding, add], saving] = [
    useState(!id && stored.flow ? [] : opens),
    useState(),
    useAction(),
  ];
  const { flow } = draft;
  const { places, line } = useQuestion(flow, things);
  const warnings = useWarnings(id && pathOf("callflows", id), callflow);
  const warned = located(
    base.flow,
    warnings.map(({ path, message }) => [path, stated(message)]),
  );
  const refused = useMemo(
    () => located(flow, Object.entries(saving.refusal?.fields ?? {})),
    [saving.refusal],
  );
  const problemsOf = (/** @type {Step} */ { data }) =>
    refused.steps.get(data) ?? warned.steps.get(data) ?? {};
  const refusal =
    refused.steps.size && !Object.keys(refused.others).length
      ? new Error(t`A step would not work. It is marked below.`)
      : saving.refusal;
  const save = (overwrites = false) =>
    saving.run(async () => {
      const saved = await saveCallflow({ id, base, draft, things, overwrites, keep });
      reset();
      if (!id && location.pathname === "/numbers/new")
        go(`/numbers/${saved.id}`, { replace: true });
    });
  useEffect(() => {
    const pressed = (/** @type {KeyboardEvent & { target: Element }} */ event) => {
      const history = !event.target.closest("input, textarea") && (event.shiftKey ? redo : undo);
      const action = { s: () => isChanged && save(), z: history }[event.key.toLowerCase()];
      if (!action || !(event.ctrlKey || event.metaKey) || event.target.closest("dialog")) return;
      event.preventDefault();
      action();
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  });
  const close = (/** @type {string[]} */ place) => {
    choose(undefined);
    const card = `[data-place="${CSS.escape(edit.key(place))}"]`;
    requestAnimationFrame(() => /** @type {HTMLElement} */ (document.querySelector(card))?.focus());
  };
  const remove = (/** @type {string[]} */ place) => {
    if (edit.at(flow, place)) change({ flow: edit.remove(flow, place) });
    close(place);
  };
  const move = (/** @type {string[]} */ from, /** @type {string[]} */ to) => {
    change({ flow: edit.move(flow, from, to) });
    choose(undefined);
  };
  const insert = (/** @type {Kind} */ { modules: [module], data }) => {
    change({ flow: edit.insert(flow, adding, { module, data: { ...data }, children: {} }) });
    choose(adding);
  };
  const rare = only(writable("callflows"), (name) => !["name", "numbers"].includes(name));
  const cleared = Object.fromEntries(rare["x-order"].map((name) => [name, undefined]));
  const back = isStarCode(base) ? "/star-codes" : "/numbers";
  const step = chosen && edit.at(flow, chosen);
  return html`
    <div class=${step ? "editor open" : "editor"}>
      <header>
        <h1 class="unseen">${draft.name || t`Add a number`}</h1>
        <a class="button quiet" href=${back} aria-label=${t`All numbers`}>
          <${Icon} name="left" />
        </a>
        <label class="field">${t`Name`}<input value=${draft.name}
          onInput=${(event) => change({ name: event.target.value })} /></label>
        <${Numbers} draft=${draft} change=${change} />
        <div class="buttons">
          <button class="quiet" onClick=${undo} disabled=${!undo} aria-label=${t`Undo`}>
            <${Icon} name="undo" />
          </button>
          <button class="quiet" onClick=${redo} disabled=${!redo} aria-label=${t`Redo`}>
            <${Icon} name="redo" />
          </button>
          <${Deletion} collection="callflows" document=${id && callflow} back=${back}
            about=${t`Callers will hear that the number does not exist.`} afterwards=${reset} />
          <button class=${isChanged ? "main" : ""} onClick=${() => save()} disabled=${!isChanged}
            aria-disabled=${Boolean(saving.isBusy)}>
            ${isChanged || !id ? t`Save` : t`Saved`}
          </button>
        </div>
        ${isChanged && html`<${Refused} refusal=${refusal} />`}
        <${Warnings} collection="callflows"
          warnings=${warnings.filter(({ path }) => path in warned.others)} />
        ${
          isChanged &&
          saving.refusal?.status === CONFLICT &&
          html`
          <button onClick=${() => save(true)}>${t`Save my version`}</button>
          <button onClick=${reset}>${t`Show the other version`}</button>`
        }
        <${Group} kind="advanced" label=${t`Advanced`} path=${["callflows"]}
          isSet=${draft.patterns?.some((one) => !isBlock(one))}
          opens=${Object.keys(cleared).some((name) => name in refused.others)}>
          <${Problems.Provider} value=${refused.others}>
            <${Fields} schema=${rare} value=${draft} path=${["callflows"]}
              change=${(next) => change({ ...cleared, ...next })} />
          </${Problems.Provider}>
        </${Group}>
        <${UsedBy} collection="callflows" id=${id} />
      </header>
      ${line}
      <${Tree} ...${{ flow, things, places, problemsOf, chosen, choose, add, remove, move }} />
      ${
        step &&
        html`
        <${StepPanel} key=${edit.key(chosen)} step=${step} close=${() => close(chosen)}
          remove=${() => remove(chosen)}>
          <${Settings} step=${step} things=${things} problems=${problemsOf(step)}
            change=${(next) => change({ flow: edit.put(flow, chosen, next) })} />
        </${StepPanel}>`
      }
      ${
        adding &&
        html`<${Finder} label=${t`What should happen here?`} all=${palette()} pick=${insert}
          close=${() => add(undefined)} />`
      }
    </div>`;
}

/** @param {{ draft: Draft, change: (fields: Partial<Draft>) => void }} properties */
function Numbers({ draft, change }) {
  // What people type stays as it is, such as a comma at the end.
  const [[typed, setTyped], { numbers, patterns = [] }] = [useState(""), draft];
  const read = (/** @type {string} */ text) => ({
    numbers: entriesIn(text).filter((one) => !patternOf(one)),
    patterns: entriesIn(text).flatMap((one) => patternOf(one) ?? []),
  });
  const type = (/** @type {Changed} */ { target: { value } }) => {
    const all = [...patterns.filter((one) => !isBlock(one)), ...read(value).patterns];
    setTyped(value);
    change({ ...read(value), patterns: all.length ? all : draft.patterns && [] });
  };
  const shown = numbersOf({ numbers, patterns: patterns.filter(isBlock) });
  const text = `${numbersOf(read(typed))}` === `${shown}` ? typed : shown.join(", ");
  return html`
    <label class="field numbers">${t`Extension and outside numbers`}<input value=${text}
      placeholder="100, +44 20 7946 0100, +44 20 7946 02XX" onInput=${type} /></label>`;
}

/** @param {{ step: Step, close: () => void, remove: () => void, children: View }} properties */
function StepPanel({ step, close, remove, children }) {
  const heading = useRef();
  useEffect(() => heading.current.focus(), []);
  const pressed = (/** @type {KeyboardEvent} */ event) =>
    event.key === "Escape" && !document.querySelector("dialog[open]") && close();
  return html`
    <section class="panel" aria-labelledby="panel-title" onKeyDown=${pressed}>
      <header>
        <h2 id="panel-title" tabindex="-1" ref=${heading}>${kindOf(step).name}</h2>
        <button class="quiet" onClick=${close} aria-label=${t`Close`}>
          <${Icon} name="close" />
        </button>
      </header>
      ${children}
      <div class="buttons">
        <button class="danger" onClick=${remove}>${t`Remove this step`}</button>
      </div>
    </section>`;
}
