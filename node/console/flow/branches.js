// Adds and removes the branches that a step's module can take.
import { html } from "../ui.js";
import { t } from "../words.js";
import { put } from "./edit.js";
import { branchesOf, schemaOf } from "./modules.js";

/** What a new branch begins with. */
export const NOBODY = { module: "ring_group", data: { endpoints: [] }, children: {} };

/** @param {{ step: Step, change: (step?: Step) => void }} properties */
export function Branches({ step, change }) {
  const [fixed, { children = {} }] = [branchesOf(step.module), step];
  /** Label, pattern and example. @type {Record<string, string[] | undefined>} */
  const kinds = {
    digits: [t`Branch for these digits`, "[\\d*#]+", "12"],
    hangup_cause: [t`Branch for this hangup cause`, "[A-Z_]+", "CALL_REJECTED"],
    value:
      step.module === "stream"
        ? [t`Where it can hand callers over to`, "[A-Za-z][\\w\\-]{0,31}", "sales"]
        : [t`Branch for this value`, "[^\\/]+", "1"],
  };
  const [label, pattern, example] = kinds[schemaOf(step.module)?.["x-branch-keys"] ?? ""] ?? [];
  const add = (/** @type {SubmitEvent & { target: HTMLFormElement }} */ event) => {
    event.preventDefault();
    const branch = event.target.branch.value;
    change(put(step, [branch], children[branch] ?? NOBODY));
    event.target.reset();
  };
  const box = (/** @type {string} */ branch) => html`
    <label key=${branch} class="check">
      <input type="checkbox" checked=${branch in children}
        onChange=${() => change(put(step, [branch], children[branch] ? undefined : NOBODY))} />
      ${fixed[branch] ?? branch}
    </label>`;
  const all = Object.keys({ ...(label && children), ...fixed });
  return html`
    ${all.length > 0 && html`<fieldset><legend>${t`Next steps`}</legend>${all.map(box)}</fieldset>`}
    ${
      label &&
      html`
      <form class="inline-form" onSubmit=${add}>
        <label class="field">${label}
          <input name="branch" required pattern=${pattern} placeholder=${example} />
        </label>
        <button>${t`Add`}</button>
      </form>`
    }`;
}
