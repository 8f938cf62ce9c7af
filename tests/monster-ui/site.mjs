// A web server with Monster UI, set up as docs/provider/monster-ui.md says.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname, join, normalize } from "node:path";

const TYPES = { ".css": "text/css", ".html": "text/html", ".js": "text/javascript" };

/** Serves a folder. `api` returns the node's address, which is known only later. */
export async function serveSite(folder, api) {
  const server = createServer(async (request, response) => {
    const path = normalize(new URL(request.url, "http://site").pathname).replace(
      /\/$/,
      "/index.html",
    );
    const settings = {
      api: { default: `http://${api()}/v2/`, socket: `ws://${api()}/blackhole` },
      whitelabel: { hideBuyNumbers: true, hide_port: true, hide_credits: true },
    };
    const content =
      path === "/js/config.js"
        ? `define(${JSON.stringify(settings)});`
        : await readFile(join(folder, path)).catch(() => undefined);
    response.writeHead(content ? 200 : 404, {
      "Content-Type": TYPES[extname(path)] ?? "text/plain",
    });
    response.end(content);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  return { url, close: () => server.close().closeAllConnections() };
}
