// Finds what somebody has edited in a form, so that saving it undoes nobody else's change.

/** @typedef {Record<string, any>} Values */

/** @param {unknown} value @returns {value is Values} */
const isObject = (value) => value instanceof Object && value.constructor === Object;

/**
 * The part of the merge patch `after` that differs from any of the patches `before`.
 * @param {Values[]} before @param {Values} after @returns {Values}
 */
export function changesSince(before, after) {
  const changes = Object.entries(after).flatMap(([name, value]) => {
    const old = before.map((patch) => patch[name] ?? null);
    if (old.every(isObject) && isObject(value)) {
      const inner = changesSince(old, value);
      return Object.keys(inner).length ? [[name, inner]] : [];
    }
    const isSame = old.every((one) => JSON.stringify(one) === JSON.stringify(value));
    return isSame || value === undefined ? [] : [[name, value]];
  });
  return Object.fromEntries(changes);
}

/** What a form has shown before anybody edited it, or since it was last saved. */
export class Baseline {
  /** By the names of the inputs. @type {Values} */
  values = {};

  /** The fields of each save that has failed. Some may have been stored. @type {Values[]} */
  attempts = [];

  /**
   * `fieldsOf` makes a document's fields of the inputs' values. It is kept, because it also knows
   * the state that the form had at the time.
   * @param {(values: Values) => Values} fieldsOf
   */
  constructor(fieldsOf) {
    this.fieldsOf = fieldsOf;
  }

  /**
   * Has `write` store what was edited, which then becomes the baseline.
   * @param {Baseline["fieldsOf"]} fieldsOf @param {Values} values
   * @param {(changes: Values) => Promise<unknown>} write
   */
  async save(fieldsOf, values, write) {
    const edited = changesSince([this.values], values);
    const changes = changesSince([this.fieldsOf(this.values), ...this.attempts], fieldsOf(values));
    this.attempts.push(fieldsOf(values));
    await write(changes);
    this.attempts = [];
    this.fieldsOf = fieldsOf;
    Object.assign(this.values, edited);
  }
}
