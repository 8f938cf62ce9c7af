// A reporter for `node --test` that prints each skipped test as .ci/check-skips reads it.
import { basename, dirname } from "node:path";

/**
 * @typedef {{ name: string, file: string, skip?: string | true, todo?: string | true }} Result
 * @param {AsyncIterable<{ type: string, data: Result }>} events
 * @returns {AsyncGenerator<string>}
 */
export default async function* reportSkips(events) {
  for await (const { type, data } of events) {
    const reason = ["test:pass", "test:fail"].includes(type) && (data.skip ?? data.todo);
    if (!reason) continue;
    const file = `tests/${basename(dirname(data.file))}/${basename(data.file)}`;
    yield `skipped: ${file}: ${data.name}: ${reason}\n`;
  }
}
