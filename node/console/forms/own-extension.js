// The extension of a ring group, a queue or a conference. It is a callflow that begins there.
import { Refusal } from "../api.js";
import { remove, save, useDocuments } from "../documents.js";
import { Deletion } from "../parts/collection.js";
import { Field } from "../parts/form.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** How long a group rings, in seconds. */
const GROUP_RING_S = 30;

/** The step that leads to a document. @type {Record<string, (id: string) => Step>} */
const STEPS = {
  groups: (id) => ({
    module: "ring_group",
    data: {
      endpoints: [{ id, endpoint_type: "group", timeout: GROUP_RING_S }],
      timeout: GROUP_RING_S,
    },
    children: {},
  }),
  queues: (id) => ({ module: "acdc_member", data: { id }, children: {} }),
  conferences: (id) => ({ module: "conference", data: { id }, children: {} }),
};

/** @param {Step} step */
const targetOf = ({ module, data = {} }) =>
  `${module} ${(data.endpoints ?? [data]).map((/** @type {Doc} */ one) => one.id)}`;

/** @param {Doc | undefined} callflow @returns {string | undefined} */
const extensionOf = (callflow) =>
  callflow?.numbers?.find((/** @type {string} */ number) => /^\d{2,6}$/.test(number));

/** @param {Doc[]} callflows @param {string} collection @param {string} [id] */
function callflowOf(callflows, collection, id) {
  const target = id && targetOf(STEPS[collection](id));
  const own = callflows.filter(({ flow }) => flow && targetOf(flow) === target);
  return own.find(extensionOf) ?? own[0];
}

/** @param {Doc[]} callflows @param {string} collection @param {string} id */
export const extensionIn = (callflows, collection, id) =>
  extensionOf(callflowOf(callflows, collection, id));

/** Whether a callflow has nothing but that step and its extension. @param {Doc} callflow */
const isBare = (callflow) =>
  callflow.numbers?.length === 1 &&
  Boolean(extensionOf(callflow)) &&
  !callflow.patterns?.length &&
  !Object.keys(callflow.flow.children ?? {}).length;

/**
 * The field `extension`, and what saves it once the document is written.
 * @param {string} collection @param {Doc} [document]
 */
export function useOwnExtension(collection, document) {
  const callflows = useDocuments("callflows");
  const callflow = callflowOf(callflows ?? [], collection, document?.id);
  const present = extensionOf(callflow);
  const write = (/** @type {Doc} */ { id, name }, /** @type {string} */ extension) => {
    if (callflow && !extension && isBare(callflow)) return remove("callflows", callflow.id);
    const others = (callflow?.numbers ?? []).filter((/** @type {string} */ it) => it !== present);
    const numbers = extension ? [extension, ...others] : others;
    const fields = callflow ? { numbers } : { name, numbers, flow: STEPS[collection](id) };
    return save("callflows", callflow?.id, fields);
  };
  /** @param {Doc} written @param {string} [extension] Undefined if it was not edited. */
  const saveExtension = async (written, extension = present ?? "") => {
    if (extension === (present ?? "")) return;
    await write(written, extension).catch(({ message, status }) => {
      throw new Refusal(message, status, { extension: message });
    });
  };
  const field = html`
    <${Field} name="extension" label=${t`Extension`} initial=${present} inputmode="numeric"
      pattern=${"\\d{2,6}"} hint=${t`Colleagues dial it, or transfer callers to it.`} />`;
  return { field, saveExtension, isReady: Boolean(callflows) };
}

/**
 * Deletes a document, and the callflow that only gives it an extension.
 * @param {{ collection: string, document?: Doc, back: string }} properties
 */
export function DeletionWithExtension({ collection, document, back }) {
  const callflow = callflowOf(useDocuments("callflows") ?? [], collection, document?.id);
  const along = callflow && isBare(callflow) ? callflow.id : undefined;
  const afterwards = async () => along && remove("callflows", along);
  const about = along && t`Its extension is deleted too.`;
  return html`<${Deletion} ...${{ collection, document, back, about, afterwards, along }} />`;
}
