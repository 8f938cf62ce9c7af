// Saves a spreadsheet of the office.
import { below } from "./session.js";
import { stated, t } from "./words.js";

/** @param {string} path Absolute, or below the account. @param {string} name That of the file. */
export async function download(path, name) {
  // The session does not count for a link that the browser follows.
  const response = await fetch(path.startsWith("/") ? path : below(path));
  if (!response.ok) {
    const answer = await response.json();
    const message = answer.data?.message ?? answer.message;
    const isIncomplete = [answer.error, answer.message].includes("incomplete");
    throw new Error(
      isIncomplete
        ? t`Calls may be missing: part of the phone system does not answer.`
        : stated(message),
    );
  }
  const href = URL.createObjectURL(await response.blob());
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
