// Phone numbers as people read them, by the node's table: see number/formats.rs in callflow.

/** @typedef {{ calling_code: string, formats: Record<string, string[][]> }} Formats */

/** @type {Formats | undefined} */
let table;

/** Without a table, numbers stay as they are. @param {Formats} [formats] */
export const showNumbersIn = (formats) => void (table = formats);

/** That of the office's country. */
export const callingCode = () => table?.calling_code ?? "";

/** @param {string} code A calling code. @param {string} digits Those after it. */
function grouped(code, digits) {
  for (const [leading, groups, layout] of table?.formats[code] ?? []) {
    const whole = new RegExp(`^(?=${leading})${groups}$`);
    if (whole.test(digits))
      return (code === table?.calling_code ? "" : `+${code} `) + digits.replace(whole, layout);
  }
  return undefined;
}

/** @param {string} number In E.164. No calling code is the start of another. */
const ofE164 = (number) =>
  [2, 3, 4].map((end) => grouped(number.slice(1, end), number.slice(end))).find(Boolean) ?? number;

/** Only adds punctuation. @param {string} digits With the trunk prefix, if there is one. */
const ofDialed = (digits) =>
  [0, 1, 2]
    .map((start) => grouped(table?.calling_code ?? "", digits.slice(start)))
    .find((text) => text?.replace(/\D/g, "") === digits) ?? digits;

/**
 * Formats a national number, or each E.164 number in a text. Extensions, codes and DID blocks stay.
 * @param {string | false | null} [text]
 */
export const formatNumber = (text) =>
  `${text || ""}`
    .replace(/^\d{9,}$/, ofDialed)
    .replace(/(?<![^\s(])\+\d{7,17}(?=$|[\s),:]|\.(?!\S))/g, ofE164)
    // North America's own parentheses would nest in "Ann (+12015550123)".
    .replace(/ \((\(\d+\)[\d -]+)\)/g, " $1");
