// Records what Monster UI sends, and which fields it gets. tests/console/monster-ui.test.mjs
// repeats that in CI, where Monster UI itself is missing.

const ID = /[0-9a-f]{32}/g;

/** What depends on calls, phones, files or a session. */
const UNREPEATABLE =
  /\/(raw|messages|cdrs|channels|attempts|quickcall|parked_calls|status|tokeninfo|user_auth)\b/;

/** The names of the fields in an answer, or in the entries of a list. */
export function fieldsOf(data) {
  const objects = [data].flat().filter((one) => one && typeof one === "object");
  // Only an upload gives a media its sound.
  return [...new Set(objects.flatMap(Object.keys))].filter((name) => name !== "sound").sort();
}

/** Returns a function that gives the requests so far, each as a line of JSON. */
export function record(page, known) {
  const requests = [];
  page.on("response", async (response) => {
    const [request, url] = [response.request(), new URL(response.url())];
    if (!url.pathname.startsWith("/v2/") || !response.ok() || UNREPEATABLE.test(url.pathname))
      return;
    url.searchParams.delete("_");
    const line = { method: request.method(), path: url.pathname + url.search };
    requests.push(line);
    const { data } = await response.json().catch(() => ({}));
    line.data = request.postDataJSON()?.data;
    if (data) Object.assign(line, { id: data.id, fields: fieldsOf(data) });
  });
  return () =>
    repeatable(requests, known)
      .map((line) => `${JSON.stringify(line)}\n`)
      .join("");
}

/** Each kind of reading once, and all writing, with short names for the IDs. */
function repeatable(requests, known) {
  const names = new Map(Object.entries(known).map(([name, id]) => [id, `<${name}>`]));
  const kinds = new Set();
  const named = (value) =>
    JSON.parse(JSON.stringify(value).replace(ID, (id) => names.get(id) ?? id));
  return requests.flatMap(({ id, ...line }) => {
    if (!line.fields || named(line.path).match(ID)) return [];
    const kind = line.path.replace(ID, "");
    if (line.method === "GET" && (kinds.has(kind) || line.fields.length === 0)) return [];
    if (line.method === "GET") kinds.add(kind);
    const isNew = line.method === "PUT" && id?.match(ID);
    if (isNew) names.set(id, `<${names.size}>`);
    return [named({ ...line, id: isNew ? id : undefined })];
  });
}
