// The node's schemas, which are read once.
import { ask } from "../api.js";
import { announce, useChanges } from "../changes.js";
import { isAbove, isAdmin } from "../session.js";
import { translated } from "../words.js";
import { writableBy } from "./read.js";

/** By collection or module. Empty until `useSchemas` is true. @type {Record<string, Schema>} */
export const schemas = {};

/** @type {Promise<void> | undefined} */
let loading;

/** Whether they have come. After a failure, the next drawing asks again. */
export function useSchemas() {
  useChanges();
  loading ??= ask("GET", "/v2/schemas/all").then(
    ({ $defs }) => {
      Object.assign(schemas, $defs);
      announce();
    },
    () => (loading = undefined),
  );
  return "accounts" in schemas;
}

/** What the reader may change. @param {string} name */
export const writable = (name) =>
  writableBy(schemas[name], ["user", "admin", "parent"].slice(0, 1 + +isAdmin() + +isAbove()));

/** @param {string} type A `pvt_type`. */
export const collectionOf = (type) =>
  Object.keys(schemas).find((name) => schemas[name]["x-type"] === type) ?? type;

/** A description in the reader's language. @param {string} [text] */
export const prose = (text) => translated(text).replaceAll("`", "");

/** The values to offer, with their labels. @param {Schema} schema */
export const choicesOf = (schema) =>
  (schema["x-choices"] ?? []).map(({ value, title }) => [value, title ? translated(title) : value]);
