// The form of a greeting: typed, or from a file, the microphone or a phone.
import { ask } from "../api.js";
import { ensureCallflow, pathOf, remove, save, useDocuments } from "../documents.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { PhoneCall } from "../parts/phone-call.js";
import { TypedFields, isTyped, saveTyped } from "../parts/speech.js";
import { record, toWav } from "../sound.js";
import { html, useEffect, useMemo, useRef, useState } from "../ui.js";
import { t } from "../words.js";

/** The star code that records a greeting. */
const CODE = "*77";

/** As long as the node waits for a file, in seconds. */
const UPLOAD_S = 150;

/** @param {Doc} media */
export const isRecorded = (media) => Boolean(media.sound || media.path);

/** @param {string} id @param {Blob} sound */
async function upload(id, sound) {
  const send = (/** @type {Blob} */ file) =>
    ask("POST", `${pathOf("media", id)}/raw`, file, UPLOAD_S);
  await send(sound).catch(async (refusal) => {
    // Such as a voice message from a mobile phone.
    const converted = refusal.status === 400 && (await toWav(sound).catch(() => undefined));
    if (!converted) throw refusal;
    return send(converted);
  });
}

/** @param {FormProperties} properties */
export function GreetingForm({ document: media, saved, beside }) {
  // `from` is the media that a phone has just recorded.
  const [{ sound, from }, setTaken] = useState({});
  const preview = useMemo(() => sound && URL.createObjectURL(sound), [sound]);
  useEffect(() => () => URL.revokeObjectURL(preview), [preview]);
  const [types, setTypes] = useState(isTyped(media));
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ changes) => {
    const name = changes.name ?? media?.name ?? values.name;
    if (types) return saved(await saveTyped(media, name, isTyped(media) ? changes : values));
    if (!sound && !media) throw new Error(t`Choose a file, or record something.`);
    const written = await save("media", media?.id, { name: media ? changes.name : name });
    try {
      if (sound) await upload(written.id, sound);
    } catch (refusal) {
      if (!media) await remove("media", written.id);
      throw refusal;
    }
    if (from) await remove("media", from);
    setTaken({});
    saved(written);
  };
  const stored = media?.sound && `${pathOf("media", media.id)}/raw?${media.sound.hash}`;
  const chosen = (/** @type {{ target: HTMLInputElement }} */ { target }) =>
    setTaken({ sound: target.files[0] });
  const way = (/** @type {boolean} */ own, /** @type {string} */ text) => html`
    <button type="button" aria-pressed=${own === types} onClick=${() => setTypes(own)}>
      ${text}
    </button>`;
  const recording = html`
    <${Field} name="file" type="file" accept="audio/*,.opus,.ogg,.m4a" label=${t`From a file`}
      onChange=${chosen} />
    <${Microphone} take=${(made) => setTaken({ sound: made })} />
    <${ByPhone} take=${setTaken} />
    ${
      (preview || stored) &&
      html`<audio controls src=${preview || stored}
      aria-label=${t`Listen`} />`
    }
    <p class="hint" role="status">${sound && t`Listen to it, and then save it.`}</p>`;
  return html`
    <${Form} submit=${submit} button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${media?.name} required first=${!media} />
      <div class="buttons chips">
        ${way(false, t`Upload or record`)}${way(true, t`Type a text`)}
      </div>
      ${types ? html`<${TypedFields} media=${media} />` : recording}
    </${Form}>`;
}

/** @param {{ take: (sound: Blob) => void }} properties */
function Microphone({ take }) {
  const [stop, { run, refusal }] = [useRef(), useAction()];
  useEffect(() => () => stop.current?.().catch(() => {}), []);
  const toggle = async () => {
    const running = stop.current;
    stop.current = undefined;
    if (running) return take(await running());
    stop.current = await record().catch(() => {
      throw new Error(t`The browser gives this page no microphone. Allow it, or use a phone.`);
    });
  };
  return html`
    <div class="buttons">
      <button type="button" class=${stop.current ? "recording" : ""} onClick=${() => run(toggle)}>
        ${stop.current ? t`Stop the recording` : t`Record with the microphone`}
      </button>
    </div>
    <${Refused} refusal=${refusal} />`;
}

/** @param {{ take: (taken: { sound: Blob, from: string }) => void }} properties */
function ByPhone({ take }) {
  const [media, [earlier, setEarlier]] = [useDocuments("media") ?? [], useState()];
  const isNew = (/** @type {Doc} */ { id, sound, path }) =>
    earlier && !earlier.includes(id) && sound && (path ?? "/greetings/").includes("/greetings/");
  const recorded = media.find((one) => one.media_source === "recording" && isNew(one));
  useEffect(() => {
    if (!recorded) return;
    setEarlier(undefined);
    fetch(`${pathOf("media", recorded.id)}/raw`).then(async (response) => {
      if (response.ok) take({ sound: await response.blob(), from: recorded.id });
    });
  }, [recorded?.id]);
  const prepare = async () => {
    await ensureCallflow(CODE, t`Record a greeting`, { module: "record_greeting", data: {} });
    setEarlier(media.map(({ id }) => id));
    return CODE;
  };
  return html`
    <${PhoneCall} number=${prepare} button=${t`Record by phone`}
      answered=${earlier && t`Speak after the tone. Press # to end, and 1 to keep it.`} />`;
}
