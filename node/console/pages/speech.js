// The speech service of the account or the cluster, which renders texts and transcribes voicemail.
import { ask } from "../api.js";
import { difference } from "../flow/edit.js";
import { AllowedAddresses } from "../parts/allowed-addresses.js";
import { WithCommands } from "../parts/copy.js";
import { Form, Refused, useAction } from "../parts/form.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { RENDERING_S } from "../parts/speech.js";
import { schemas, useSchemas } from "../schema/all.js";
import { Fields, Group } from "../schema/fields.js";
import { only } from "../schema/read.js";
import { account, below, isOperator } from "../session.js";
import { useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { stated, t, told } from "../words.js";

const CLUSTER = "/v2/databases/cluster/documents/speech";

/** The settings of each service that are not under Advanced. */
const OF_SPEECH = ["url", "api_key", "model", "voice", "male_voice"];
const OF_TRANSCRIPTION = ["transcribe", "transcription_service", "transcription_model"];

export function Speech() {
  const [isCluster, setCluster] = useState(isOperator());
  const { data: status, refusal } = useAnswer(account && below("speech/status"), 5);
  const tab = (/** @type {boolean} */ own, /** @type {string} */ text) => html`
    <button aria-pressed=${own === isCluster} onClick=${() => setCluster(own)}>${text}</button>`;
  const path = isCluster ? CLUSTER : below("speech");
  return html`
    <div class="page narrow speech">
      <header class="head">
        <div>
          <h1>${t`Speech`}</h1>
          <p>${t`Text to speech for greetings and prompts, and voicemail transcription.`}</p>
        </div>
      </header>
      ${status ? html`<${Status} ...${status} />` : html`<${Refused} refusal=${refusal} />`}
      ${
        isOperator() &&
        html`
        <div class="filter">
          ${tab(true, t`For all offices`)}${account && tab(false, t`For this office`)}
        </div>`
      }
      <${Service} key=${path} path=${path} />
      ${!isCluster && html`<${AllowedAddresses} />`}
    </div>`;
}

/**
 * @param {{ engine: string | null, texts: number, rendered: number, problem?: string,
 *   transcribes: boolean }} status
 */
function Status({ engine, texts, rendered, problem, transcribes }) {
  const title = {
    service: t`The speech service renders this office’s texts`,
    command: t`A local engine renders this office’s texts`,
    "espeak-ng": t`espeak-ng renders this office’s texts, and sounds robotic`,
  }[engine ?? ""];
  const tone = problem ? "bad" : title && rendered === texts ? "good" : "warn";
  return html`
    <div class="card tone-${tone}" role="status">
      <p class="connection"><span class="dot" />${title ?? t`No speech engine is set up`}</p>
      <p class="hint">${t`Texts rendered: ${rendered} of ${texts}`}</p>
      ${transcribes && html`<p class="hint">${t`Voicemail is sent for transcription.`}</p>`}
      ${problem && html`<p class="refused">${stated(problem)}</p>`}
    </div>`;
}

/** The operator's document has no schema. It has two more limits. @returns {Schema} */
function ofCluster() {
  const { properties = {}, "x-order": order = [] } = schemas.speech;
  const limit = (/** @type {string} */ title, /** @type {number} */ usual) => ({
    type: "integer",
    title,
    description: t`On each node, for an account and its sub-accounts together`,
    default: usual,
  });
  return {
    properties: {
      ...properties,
      transcribe: { ...properties.transcribe, default: false },
      characters_per_hour: limit(t`Speech characters per hour`, 2e5),
      transcription_minutes_per_hour: limit(t`Transcription minutes per hour`, 600),
    },
    "x-order": [...order, "characters_per_hour", "transcription_minutes_per_hour"],
  };
}

/** @param {{ path: string }} properties */
function Service({ path }) {
  const [{ data: stored, refusal }, isReady] = [useAnswer(path), useSchemas()];
  const [[edited, setEdited], [isAsking, setAsking]] = [useState(undefined), useState(false)];
  if (!isReady || !(stored || refusal?.status === 404))
    return html`<${Waiting} refusal=${refusal} />`;
  const isCluster = path === CLUSTER;
  // `base` is the document as it was at the first edit.
  const { base = stored ?? {}, draft = base } = edited ?? {};
  const write = async (
    /** @type {string} */ method,
    fields = /** @type {object | undefined} */ (undefined),
  ) => {
    await ask(method, path, fields);
    setEdited(undefined);
  };
  const schema = isCluster ? ofCluster() : schemas.speech;
  const fields = (/** @type {(name: string) => boolean} */ shows) => html`
    <${Fields} schema=${only(schema, shows)} value=${draft} path=${["speech"]}
      change=${(next = {}) => setEdited({ base, draft: next })} />`;
  const test = (/** @type {"speech" | "transcription"} */ service) =>
    !edited &&
    html`<${Test} service=${service} path=${isCluster ? "/v2/speech/test" : `${path}/test`} />`;
  const about = isCluster
    ? t`To run Piper and Whisper locally, start \`deploy/speech/serve\` from fipple’s source, and
      enter \`http://127.0.0.1:8880/v1\``
    : t`Without a URL, this office uses the operator’s service, and empty settings follow the
      operator’s.`;
  const removal = html`
    <button type="button" class="danger" onClick=${() => setAsking(true)}>${t`Remove`}</button>`;
  return html`
    <div class="card">
      <${Form} submit=${() => write(stored ? "PATCH" : "PUT", difference(base, draft))}
        button=${t`Save`} done=${edited ? "" : undefined} beside=${isCluster && stored && removal}>
        <h2>${t`Text to speech`}</h2>
        <p class="hint"><${WithCommands} text=${about} /></p>
        ${fields((name) => OF_SPEECH.includes(name))}
        ${test("speech")}
        <h2>${t`Transcription`}</h2>
        <p class="hint">${t`Voicemail is sent only where transcription is turned on.`}</p>
        ${fields((name) => OF_TRANSCRIPTION.includes(name))}
        ${test("transcription")}
        <${Group} kind="advanced" label=${t`Advanced`} path=${["speech"]}>
          ${fields((name) => ![...OF_SPEECH, ...OF_TRANSCRIPTION].includes(name))}
        </${Group}>
      </${Form}>
    </div>
    ${
      isAsking &&
      html`
      <${Confirm} title=${t`Remove the speech service?`} button=${t`Remove`}
        action=${() => write("DELETE")} close=${() => setAsking(false)}>
        <p>${t`Offices without their own get the local engine, and no transcripts.`}</p>
      </${Confirm}>`
    }`;
}

/** @param {{ path: string, service: "speech" | "transcription" }} properties */
function Test({ path, service }) {
  const { run, isBusy, result, refusal } = useAction();
  const { text, speech_ms, speech_problem, transcript, transcription_problem } = result ?? {};
  const line = (/** @type {string} */ tone, /** @type {string} */ words) =>
    html`<p class="connection tone-${tone}"><span class="dot" />${words}</p>`;
  const heard = result?.was_silent
    ? line("warn", t`It accepted a silent recording. No speech engine could say a test sentence.`)
    : line(transcript ? "good" : "warn", t`It transcribed “${transcript}”`);
  const lines = result && [
    speech_problem && line("bad", t`Text to speech failed: ${told(speech_problem)}`),
    speech_ms !== null && line("good", t`It rendered “${text}” in ${speech_ms} ms.`),
    transcription_problem && line("bad", t`Transcription failed: ${told(transcription_problem)}`),
    transcript !== null && heard,
  ];
  return html`
    <div class="fields">
      <div class="buttons">
        <button type="button" aria-disabled=${Boolean(isBusy)}
          onClick=${() => run(() => ask("POST", `${path}?only=${service}`, {}, RENDERING_S))}>
          ${service === "speech" ? t`Test speech` : t`Test transcription`}
        </button>
      </div>
      <${Refused} refusal=${refusal} />
      <div role="status">${lines}</div>
    </div>`;
}
