// The backup schedule: recovery key, target and times.
import { ask } from "../api.js";
import { Copy } from "../parts/copy.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { html, useEffect, useState } from "../ui.js";
import { t } from "../words.js";

/**
 * @typedef {{ target: string, access_key: string, recovery_key_id: string, every_hours: number,
 *   at: string, keep_days: number, next_at_ms: number }} Schedule
 */

/** The form's fields for a target. @param {string} target @returns {Record<string, string>} */
function fieldsOf(target) {
  const [, bucket, query] = /^s3:\/\/(.*)\?(.*)/.exec(target) ?? [];
  if (!bucket) return { folder: target };
  return { bucket, ...Object.fromEntries(new URLSearchParams(query)) };
}

/** @param {Record<string, string>} fields */
const targetOf = ({ folder, bucket, endpoint, region }) =>
  folder?.trim() ??
  `s3://${bucket.trim()}?endpoint=${endpoint}${region ? `&region=${region}` : ""}`;

/**
 * @param {{ schedule: Schedule | null, save: (setup: object) => Promise<unknown>, beside: View }}
 *   properties
 */
export function ScheduleForm({ schedule, save, beside }) {
  const before = fieldsOf(schedule?.target ?? "");
  const [isS3, setS3] = useState("bucket" in before);
  const fields = (/** @type {Doc} */ values) => ({
    every_hours: Number(values.every_hours),
    at: values.at,
    keep_days: Number(values.keep_days),
  });
  /** @param {Record<string, any>} values @param {Record<string, any>} changes */
  const submit = (values, changes) => {
    const { access_key, secret, recovery_key, take_over } = values;
    const isSame = targetOf(values) === targetOf(before);
    const access = {
      target: isSame ? schedule?.target : targetOf(values),
      access_key,
      secret: secret || undefined,
      recovery_key,
      recovery_key_saved: Boolean(recovery_key),
      take_over,
    };
    // A node that does not reach the target can still change the times.
    const isKept = isSame && !secret && !take_over && (access_key ?? "") === schedule?.access_key;
    return save({
      ...(isKept ? {} : access),
      ...changes,
    });
  };
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!schedule}
      button=${schedule ? t`Save` : t`Test and save`} beside=${beside}>
      ${
        schedule
          ? html`<p class="hint">${t`Recovery key ID: ${schedule.recovery_key_id}`}</p>`
          : html`<${RecoveryKey} />`
      }
      <div class="filter">
        <button type="button" aria-pressed=${!isS3} onClick=${() => setS3(false)}>
          ${t`Folder`}
        </button>
        <button type="button" aria-pressed=${isS3} onClick=${() => setS3(true)}>S3</button>
      </div>
      ${
        isS3
          ? html`<${Bucket} before=${before} accessKey=${schedule?.access_key} />`
          : html`<${Field} name="folder" label=${t`Path`} initial=${before.folder} required
            placeholder="/var/backups/fipple" autocapitalize="none"
            hint=${t`Use another disk or a network share. Any machine that mounts it at this path
              can run the backup.`} />`
      }
      <${Field} name="every_hours" type="number" min="1" max="168" required
        label=${t`Interval in hours`} initial=${schedule?.every_hours ?? 24} />
      <${Field} name="at" type="time" label=${t`Start time (UTC)`} required
        initial=${schedule?.at.padStart(5, "0") ?? "02:00"} />
      <${Field} name="keep_days" type="number" min="1" required label=${t`Days to keep snapshots`}
        initial=${schedule?.keep_days ?? 30} hint=${t`The last complete one is always kept.`} />
      <details>
        <summary>${t`The target already has backups`}</summary>
        <${Field} name="take_over" type="checkbox"
          label=${t`Take over from a cluster that is gone for good`} />
      </details>
    </${Form}>`;
}

/** Each visit generates another key, so only the one that the operator pastes back counts. */
function RecoveryKey() {
  const { run, result, refusal } = useAction();
  useEffect(() => void run(() => ask("POST", "/v2/backup/recovery_key")), []);
  if (!result) return html`<${Refused} refusal=${refusal} />`;
  const { id, recovery_key: key } = result;
  return html`
    <p>${t`First, save this recovery key away from these machines. No backup can be restored
      without it, and it is not shown again.`}</p>
    <p><${Copy} text=${key} /></p>
    <a class="link" download=${`fipple-recovery-${id}.key`}
      href=${`data:application/octet-stream,${key}%0A`}>${t`Download the recovery key`}</a>
    <${Field} name="recovery_key" required autocomplete="off" label=${t`Saved recovery key`}
      hint=${t`Paste it from your saved copy. If the target has backups, use their key.`} />`;
}

/** @param {{ before: Record<string, string>, accessKey?: string }} properties */
const Bucket = ({ before, accessKey }) => html`
  <${Field} name="endpoint" type="url" label=${t`Endpoint`} initial=${before.endpoint} required
    placeholder="https://s3.example.com" />
  <${Field} name="bucket" label=${t`Bucket and optional prefix`} initial=${before.bucket} required
    placeholder="backups/fipple" autocapitalize="none" />
  <${Field} name="region" label=${t`Region`} initial=${before.region} placeholder="us-east-1" />
  <${Field} name="access_key" label=${t`Access key ID`} initial=${accessKey} required />
  <${Field} name="secret" type="password" label=${t`Secret access key`} required=${!accessKey}
    autocomplete="new-password"
    hint=${accessKey && t`Leave it empty to keep the stored one.`} />`;
