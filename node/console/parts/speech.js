// Typed texts with their preview, and the languages of prompts.
import { ask, exchange } from "../api.js";
import { pathOf, save } from "../documents.js";
import { changesSince } from "../edits.js";
import { below } from "../session.js";
import { html, useEffect, useMemo, useState } from "../ui.js";
import { locale, stated, t, told } from "../words.js";
import { Field, Refused, useAction } from "./form.js";

/** In seconds. The node gives the service 30, and then the local engine as many. */
export const RENDERING_S = 70;

/** The languages that fipple has all texts in. Keep in line with callflow/languages. */
const COMPLETE = ["en-us", "de-de", "fr-fr", "es-es"];

/** The others that desk phones have. */
const OTHERS = ["it-it", "nl-nl", "pl-pl", "pt-pt"];

/** @typedef {{ text?: string, voice?: string, language?: string }} Typed */

const isComplete = (/** @type {string} */ code) =>
  COMPLETE.some((one) => one.slice(0, 2) === code.toLowerCase().split(/[-_]/)[0]);

/**
 * Codes and names. A `stored` code that is none of them comes last.
 * @param {string} [stored] @param {boolean} isForPrompts Typed texts need no sound pack.
 */
export function languages(stored, isForPrompts = true) {
  const [names, known] = [
    new Intl.DisplayNames(locale, { type: "language" }),
    COMPLETE.concat(OTHERS),
  ];
  return [...new Set(known.concat(stored || []))].map((code) => {
    const name = (known.includes(code) && names.of(code.slice(0, 2))) || code;
    const needsPack = isForPrompts && code !== "inherit" && !isComplete(code);
    return [code, needsPack ? t`${name} (needs a sound pack)` : name];
  });
}

/**
 * What would be missing if the account, user or device at `path` had this language.
 * @param {{ path: string, language?: string }} properties
 */
export function LanguageNote({ path, language = "" }) {
  const [found, setFound] = useState({});
  useEffect(() => {
    let isCurrent = true;
    // Half a code is not worth a request to the speech service.
    if (/^\w\w([-_]\w\w+)?$/.test(language)) {
      exchange("PATCH", `${path}?dry_run=true`, { language }, RENDERING_S).then(
        ({ warnings }) => isCurrent && setFound({ language, warnings }),
        // Saving reports the same refusal.
        () => {},
      );
    }
    return () => (isCurrent = false);
  }, [path, language]);
  /** @type {Warning[]} */
  const warnings = (found.language === language && found.warnings) || [];
  const missing = warnings.find((one) => one.path === "language");
  return html`
    <div class="note" role="status">
      ${missing && html`<p class="warnings">${stated(missing.message)}</p>`}
      ${
        isComplete(language) &&
        !/^en/i.test(language) &&
        html`<p class="hint">${t`No native speaker has reviewed this translation yet.`}</p>`
      }
    </div>`;
}

/** Plays a text as callers would hear it. Nothing is stored. @param {Typed} typed */
export function Preview({ text = "", voice, language }) {
  const { run, isBusy, result, refusal } = useAction();
  const key = `${[text, voice, language]}`;
  const render = async () => {
    if (!text.trim()) throw new Error(t`Enter a text.`);
    const path = below("speech/preview");
    return { ...(await ask("POST", path, { text, voice, language }, RENDERING_S)), key };
  };
  const { audio, engine, problem } = result?.key === key ? result : /** @type {Doc} */ ({});
  // The security policy allows audio from blob: URLs, but not from data: URLs.
  const url = useMemo(() => {
    const bytes = audio && Uint8Array.from(atob(audio), (one) => one.charCodeAt(0));
    return bytes && URL.createObjectURL(new Blob([bytes], { type: "audio/wav" }));
  }, [audio]);
  useEffect(() => () => URL.revokeObjectURL(url), [url]);
  const note = problem
    ? t`This is the fallback voice, because the speech service failed: ${told(problem)}`
    : engine === "espeak-ng" && t`This is espeak-ng. A speech service sounds more natural.`;
  return html`
    <div class="buttons">
      <button type="button" aria-disabled=${Boolean(isBusy)} onClick=${() => run(render)}>
        ${t`Preview`}
      </button>
    </div>
    <${Refused} refusal=${refusal} />
    ${url && html`<audio controls autoplay src=${url} aria-label=${t`Preview`} />`}
    <div role="status">
      ${note && html`<p class=${problem ? "warnings" : "hint"}>${note}</p>`}
    </div>`;
}

/** Whether callers hear its text. A later recording overrides that. @param {Doc} [media] */
export const isTyped = (media) =>
  media?.media_source === "tts" && !media.path && media.sound?.hash === media.sound?.spoken;

/** @param {Doc} [media] @returns {Typed} */
const typedIn = (media) => ({
  text: media?.tts?.text ?? "",
  voice: media?.tts?.voice || "female",
  language: media?.language ?? "",
});

/** Only the response to a write says why its text was not rendered. @type {Doc} */
let lastSaved = {};

/** The fields of a typed greeting, for a form. @param {{ media?: Doc }} properties */
export function TypedFields({ media }) {
  const [typed, setTyped] = useState(typedIn(media));
  const field = (/** @type {keyof Typed} */ name) => ({
    name,
    initial: typed[name],
    onInput: (/** @type {Changed} */ { target }) => setTyped({ ...typed, [name]: target.value }),
  });
  const { voice = "", language } = typedIn(media);
  // What another client has stored stays, such as female/en-US.
  const voices = Object.entries({ [voice]: voice, female: t`Female`, male: t`Male` });
  const { data, warnings = [] } = lastSaved;
  const isCurrent = data?.id === media?.id && data?.sound?.hash === media?.sound?.hash;
  const why = isCurrent && warnings.find((/** @type {Warning} */ one) => one.path === "tts.text");
  return html`
    <${Field} ...${field("text")} label=${t`Text`} rows="4" maxlength="1000" required />
    ${why && html`<p class="warnings" role="status">${t`The text ${told(why.message)}`}</p>`}
    <div class="pair">
      <${Field} ...${field("voice")} label=${t`Voice`} options=${voices} />
      <${Field} ...${field("language")} label=${t`Language`}
        options=${[["", t`Default`], ...languages(language, false)]} />
    </div>
    <${Preview} ...${typed} />`;
}

/**
 * Saves the values of `TypedFields`, also if the text cannot be rendered yet. For a typed greeting,
 * the edited ones are enough.
 * @param {Doc | undefined} media @param {string} name @param {Partial<Typed>} typed
 * @returns {Promise<Doc>}
 */
export async function saveTyped(media, name, typed) {
  const { text, voice, language } = { ...typedIn(media), ...typed };
  const fields = {
    name,
    media_source: "tts",
    tts: { text, voice },
    language: language || (media && null),
  };
  const stored = media && isTyped(media) ? { ...media, tts: typedIn(media) } : undefined;
  const changes = stored ? changesSince([stored], fields) : fields;
  if (media && !Object.keys(changes).length) return media;
  // A recording gives way only to a new text, or to a new source.
  if (media?.media_source === "tts" && !isTyped(media))
    await save("media", media.id, { media_source: "recording" });
  const [method, path] = media ? ["PATCH", pathOf("media", media.id)] : ["PUT", below("media")];
  lastSaved = await exchange(method, path, changes, RENDERING_S);
  return lastSaved.data;
}
