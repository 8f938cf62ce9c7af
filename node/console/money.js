// Amounts of money. The node writes them as texts, and they are added as whole millionths.
import { locale } from "./words.js";

/** @param {string} text */
export function millionths(text) {
  const [whole, fraction = ""] = text.split(".");
  return BigInt(whole + fraction.padEnd(6, "0"));
}

/** A sum, rounded once to the nearest cent. In millionths. @param {string[]} amounts */
export const cents = (amounts) =>
  (amounts.reduce((sum, amount) => sum + millionths(amount), 5000n) / 10_000n) * 10_000n;

/** @param {string | bigint} amount @param {string} [currency] */
export function money(amount, currency) {
  const number = typeof amount === "string" ? Number(amount) : Number(amount) / 1e6;
  const digits = { minimumFractionDigits: 2, maximumFractionDigits: 6 };
  return [number.toLocaleString(locale, digits), currency].filter(Boolean).join("\u00a0");
}

/** A rate as price lists write it, such as "0.012 60/1". @param {Doc} rate */
export function rateText({ per_minute, minimum_seconds, increment_seconds, connection_fee }) {
  const fee = millionths(connection_fee) ? ` + ${money(connection_fee)}` : "";
  return `${money(per_minute)} ${minimum_seconds}/${increment_seconds}${fee}`;
}
