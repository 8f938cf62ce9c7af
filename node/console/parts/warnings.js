// What is stored, but does not work as written.
import { exchange, warned } from "../api.js";
import { schemas, useSchemas } from "../schema/all.js";
import { html, useEffect, useState } from "../ui.js";
import { stated, translated } from "../words.js";

/** The documents whose warnings are shown beside them, by path. @type {Set<string>} */
const shown = new Set();

/**
 * Asks with a dry run that changes nothing, and again whenever `document` changes.
 * @param {string | undefined} path @param {unknown} document @returns {Warning[]}
 */
export function useWarnings(path, document) {
  const [[found, setFound], version] = [useState({}), JSON.stringify(document)];
  useEffect(() => {
    if (!path) return undefined;
    let isCurrent = true;
    shown.add(path);
    // A PBX is written together with its callflows, which has no dry run.
    const validation = path.replace(/connectivity\/.*/, "schemas/connectivity/validation");
    const check =
      validation === path
        ? exchange("PATCH", `${path}?dry_run=true`, {})
        : exchange("PUT", `${validation}?strict=false`, document);
    check.then(
      ({ warnings }) => isCurrent && setFound({ version, warnings }),
      // Saving reports the same refusal.
      () => {},
    );
    return () => {
      isCurrent = false;
      shown.delete(path);
    };
  }, [path, version]);
  return (found.version === version && found.warnings) || [];
}

/** Such as "Call forwarding › Number". @param {Schema | undefined} schema @param {string} path */
export function labelAt(schema, path) {
  const labels = path.split(".").flatMap((name) => {
    schema = schema?.properties?.[name] ?? schema?.items ?? schema?.additionalProperties;
    return schema ? translated(schema.title) || [] : name;
  });
  return labels.join(" › ");
}

/** @param {{ warnings: Warning[], collection?: string }} properties */
function List({ warnings, collection = "" }) {
  useSchemas();
  const line = (/** @type {Warning} */ { path, message }) =>
    html`<p><strong>${labelAt(schemas[collection], path)}</strong> ${stated(message)}</p>`;
  return html`<div class="warnings" role="status">${warnings.map(line)}</div>`;
}

/** @type {typeof List} */
export const Warnings = (properties) =>
  /** @type {View} */ (properties.warnings.length > 0 && html`<${List} ...${properties} />`);

/** @param {{ collection: string, path: string, document: unknown }} properties */
export const StoredWarnings = ({ collection, path, document }) =>
  html`<${Warnings} collection=${collection} warnings=${useWarnings(path, document)} />`;

/** Those of the last write on this page, unless its form shows them. */
export const LastWarnings = () =>
  warned.page === location.pathname &&
  !shown.has(warned.path) &&
  html`<${Warnings} collection=${warned.path.split("/")[4] ?? "accounts"}
    warnings=${warned.warnings} />`;
