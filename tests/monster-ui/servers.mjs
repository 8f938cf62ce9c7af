// The servers of a company that fipple talks to: for emails, webhooks and pivots.
import { once } from "node:events";
import { createServer as createWebServer } from "node:http";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";

async function listening(lab, server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  lab.afterwards.push(() => server.close().unref());
  return `127.0.0.1:${server.address().port}`;
}

/** Keeps the text of each email in `emails`. */
export async function mailServer(lab) {
  const emails = [];
  const server = createServer(async (socket) => {
    let email;
    socket.on("error", () => {}).write("220 mail.example\r\n");
    createInterface({ input: socket }).on("line", (line) => {
      if (email !== undefined && line !== ".") return (email += `${line}\n`);
      if (email !== undefined) emails.push(email.replaceAll("=\n", "").replaceAll("=3D", "="));
      email = /^DATA/i.test(line) ? "" : undefined;
      socket.write(email === "" ? "354 go on\r\n" : "250 ok\r\n");
    });
  });
  return { emails, address: await listening(lab, server) };
}

/** Keeps each request in `requests`. `answers` has a function for each path; others get 503. */
export async function webServer(lab) {
  const [requests, answers] = [[], {}];
  const server = createWebServer(async (request, response) => {
    const { pathname: path, search } = new URL(request.url, "http://server");
    const fields = Object.fromEntries(new URLSearchParams((await text(request)) || search));
    requests.push({ path, fields, headers: request.headers });
    response.writeHead(answers[path] ? 200 : 503, { Connection: "close" });
    response.end(JSON.stringify(await answers[path]?.(fields)));
  });
  return { requests, answers, address: await listening(lab, server) };
}
