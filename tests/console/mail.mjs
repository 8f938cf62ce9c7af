// A mail server that keeps what it gets.
import { once } from "node:events";
import { createServer } from "node:net";
import { createInterface } from "node:readline";

/** Returns its address, and the texts of the emails so far. */
export async function mailServer(lab) {
  const emails = [];
  const server = createServer(async (socket) => {
    let lines;
    socket.on("error", () => {}).write("220 test\r\n");
    for await (const line of createInterface({ input: socket, crlfDelay: Infinity })) {
      if (lines && line !== ".") {
        lines.push(line);
        continue;
      }
      if (lines) emails.push(lines.join("\n").replaceAll("=\n", "").replaceAll("=3D", "="));
      lines = line === "DATA" ? [] : undefined;
      socket.write(lines ? "354 go\r\n" : line === "QUIT" ? "221 bye\r\n" : "250 ok\r\n");
    }
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  lab.afterwards.push(() => server.close());
  return { address: `127.0.0.1:${server.address().port}`, emails };
}
