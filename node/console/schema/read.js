// What a schema says about forms. Nothing here needs a browser.

/** What precedes a module's name in /v2/schemas/all. */
export const MODULE = "callflows.";

/** @param {Schema} schema */
const isSetting = (schema) =>
  !schema["x-effect"] && !schema["x-step"] && schema["x-writer"] !== "node";

/** The fields with an effect, in order. @param {Schema} schema @returns {[string, Schema][]} */
export function settingsOf({ properties = {}, "x-order": order = Object.keys(properties) }) {
  return order.filter((name) => isSetting(properties[name])).map((it) => [it, properties[it]]);
}

/**
 * Every setting at any depth, with its path and the settings around it.
 * @param {Schema} schema @param {string[]} path @param {Schema[]} around
 * @returns {{ setting: Schema, path: string[], around: Schema[] }[]}
 */
export function allSettings(schema, path = [], around = []) {
  const inner = [schema.items, schema.additionalProperties].flatMap((one) => one ?? []);
  return [
    ...settingsOf(schema).flatMap(([name, setting]) => [
      { setting, path: [...path, name], around },
      ...allSettings(setting, [...path, name], [...around, setting]),
    ]),
    ...inner.flatMap((one) => allSettings(one, [...path, "0"], around)),
    ...(schema.anyOf ?? []).flatMap((one) => allSettings(one, path, around)),
  ];
}

/**
 * The part of a schema that these writers may change. A field's writer covers what is inside it.
 * @param {Schema} schema @param {string[]} writers @returns {Schema}
 */
export function writableBy(schema, writers, outer = schema["x-writer"] ?? "admin") {
  const kept = settingsOf(schema).flatMap(([name, field]) => {
    const writer = field["x-writer"] ?? outer;
    if (!settingsOf(field).length) return writers.includes(writer) ? [[name, field]] : [];
    const part = writableBy(field, writers, writer);
    return settingsOf(part).length ? [[name, part]] : [];
  });
  return { ...schema, properties: Object.fromEntries(kept), "x-order": undefined };
}

/** @param {Schema} schema @param {(name: string) => boolean} isKept @returns {Schema} */
export const only = (schema, isKept) => ({
  ...schema,
  "x-order": settingsOf(schema).flatMap(([name]) => (isKept(name) ? name : [])),
});

const INFORMATIVE = /such as|default|without (it|any)|means|for any|regular exp|empty|, as [H`]/i;

/**
 * The help below a field. Most descriptions are for API clients, and only repeat the label: those
 * with an example, a format or a default count.
 * @param {Schema} schema
 */
export const helpOf = ({ description = "" }) =>
  INFORMATIVE.test(description) && !/\w_\w|`\w+`/.test(description) ? description : "";
