// Buttons with which visitors of the company's web page call from their browser.
import { entriesIn, pathOf, save, useDocuments } from "../documents.js";
import { Collection, Deletion } from "../parts/collection.js";
import { Copy } from "../parts/copy.js";
import { Field, Form } from "../parts/form.js";
import { session } from "../session.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** The numbers of callflows that a button can name. */
const useNumbers = () =>
  useDocuments("callflows")
    ?.flatMap(({ numbers = [] }) => numbers)
    .filter((number) => /^\+?\d+$/.test(number));

/** @param {{ id?: string }} properties */
export function CallButtons({ id }) {
  const known = useNumbers();
  const rowOf = (/** @type {Doc} */ { numbers, enabled }) => {
    const isLost = known && !numbers.some((/** @type {string} */ one) => known.includes(one));
    const state = enabled === false ? t`Disabled` : isLost && t`Its numbers do not exist`;
    return { about: numbers.join(", "), state, tone: isLost ? "warn" : "" };
  };
  return html`
    <${Collection} path="/call-buttons" id=${id} title=${t`Call buttons`}
      documents=${useDocuments("call_buttons")} rowOf=${rowOf} Details=${Details}
      about=${t`Visitors of your web page call you from their browser.`}
      adding=${{ new: t`Add a call button` }} empty=${t`No call buttons.`} />`;
}

/** @param {FormProperties} properties */
function Details({ document: button, saved }) {
  const known = useNumbers() ?? [];
  const fields = (/** @type {Doc} */ values) => ({
    ...values,
    numbers: entriesIn(values.numbers),
    max_calls: Number(values.max_calls),
  });
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) => {
    const unknown = changes.numbers?.find((/** @type {string} */ one) => !known.includes(one));
    if (unknown) throw new Error(t`${unknown} is not among the office's numbers.`);
    saved(await save("call_buttons", button?.id, changes));
  };
  const deletion = html`
    <${Deletion} collection="call_buttons" document=${button} back="/call-buttons" />`;
  return html`
    ${button && html`<${Snippet} button=${button} />`}
    <${Form} submit=${submit} fields=${fields} isNew=${!button}
      button=${t`Save`} isMain beside=${deletion}>
      <${Field} name="name" label=${t`Name`} initial=${button?.name} required first=${!button}
        hint=${t`Phones show it as the caller.`} />
      <${Field} name="numbers" label=${t`Numbers that visitors can call`} required
        initial=${button?.numbers.join(", ")} hint=${t`Separate them with commas.`} />
      <${Field} name="max_calls" type="number" min="1" max="1000" required
        label=${t`Concurrent calls`} initial=${button?.max_calls ?? 5} />
      <${Field} name="enabled" type="checkbox" label=${t`Take calls`}
        initial=${button?.enabled !== false} />
    </${Form}>`;
}

/** @param {{ button: Doc }} properties */
function Snippet({ button }) {
  const origin = session.https_url ?? location.origin;
  const url = origin + pathOf("call_buttons", button.id);
  const script = `<script type="module" src="${origin}/console/sip/button.js"></script>`;
  return html`
    <p>${t`Put this into your web page:`}</p>
    <${Copy} text=${`${script}\n<button data-fipple-call="${url}">${t`Call us`}</button>`} />`;
}
