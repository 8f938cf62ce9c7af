// SIP over a WebSocket to a switch (RFC 7118). It loses nothing, so nothing is repeated.
import { Message, proof, randomWord, write } from "./message.js";

/** How long a switch has to accept the connection, and to react to a request, in milliseconds. */
const PATIENCE_MS = 8000;

/** What a request gets if the switch does not answer. */
export const NO_ANSWER = new Message("SIP/2.0 408 Request Timeout\r\n\r\n");

/** @param {string} url @returns {Promise<WebSocket | undefined>} */
const connect = (url) =>
  new Promise((resolve) => {
    const socket = new WebSocket(url, "sip");
    const timer = setTimeout(() => socket.close(), PATIENCE_MS);
    socket.addEventListener("close", () => resolve(undefined));
    socket.addEventListener("open", () => {
      clearTimeout(timer);
      resolve(socket);
    });
  });

export class Connection {
  /** What waits for responses, by Call-ID and CSeq. @type {Map<string, (it: Message) => void>} */
  #waiting = new Map();
  #socket;
  /** A browser does not know its address. The switch answers over the connection. */
  #host = `${randomWord()}.invalid`;
  contact = `<sip:${randomWord()}@${this.#host};transport=wss>`;
  /** The connection that replaces this one. @type {Promise<Connection | undefined> | undefined} */
  #successor;
  /**
   * What gets the switch's requests, by Call-ID.
   * @type {Map<string, (it: Message, line: Connection) => void>}
   */
  calls = new Map();
  /** Gets each new call. @type {((invite: Message) => void) | undefined} */
  onCall;

  /** Connects to the first switch that accepts; undefined if none does. */
  static async open(/** @type {BrowserLogin} */ login) {
    for (const url of login.websockets) {
      const socket = await connect(url);
      if (socket) return new Connection(socket, login, url);
    }
    return undefined;
  }

  /** @param {WebSocket} socket @param {BrowserLogin} login @param {string} url */
  constructor(socket, login, url) {
    this.url = url;
    this.#socket = socket;
    this.login = login;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("message", ({ data }) =>
      this.#receive(new Message(typeof data === "string" ? data : new TextDecoder().decode(data))),
    );
    /** Resolves when the connection has ended. */
    this.closed = new Promise((resolve) => socket.addEventListener("close", resolve));
    this.closed.then(() => this.#waiting.forEach((waiting) => waiting(NO_ANSWER)));
  }

  /** Whether this is not the first switch, and that one accepts connections again. */
  async canFailBack() {
    const [primary] = this.login.websockets;
    const socket = this.url === primary ? undefined : await connect(primary);
    socket?.close();
    return Boolean(socket);
  }

  /**
   * This connection while it is open, and after that a new one to the same switch, on which the
   * dialogs of this one continue. Undefined if the switch accepts none.
   * @returns {Promise<Connection | undefined>}
   */
  async live() {
    if (this.#socket.readyState === WebSocket.OPEN) return this;
    this.#successor ??= connect(this.url).then((socket) => {
      if (!socket) return (this.#successor = undefined);
      const next = new Connection(socket, this.login, this.url);
      [next.#host, next.contact, next.calls] = [this.#host, this.contact, this.calls];
      return next;
    });
    return (await this.#successor)?.live();
  }

  /** Closes the successors that no call needs any more. */
  release() {
    if (this.calls.size) return;
    this.#successor?.then((next) => (next?.release(), next?.close()));
  }

  close() {
    this.#socket.close();
  }

  /** @param {string} text */
  send(text) {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(text);
  }

  /** The addresses for requests to a user of the realm, or to the realm. @returns {Dialog} */
  dialog(user = "") {
    const { username, realm } = this.login;
    const own = `<sip:${username}@${realm}>`;
    const uri = user ? `sip:${user.replaceAll("#", "%23")}@${realm}` : `sip:${realm}`;
    const to = user ? `<${uri}>` : own;
    return { id: randomWord(), uri, from: `${own};tag=${randomWord()}`, to, count: 0 };
  }

  /** Sends a request, without waiting. @param {Dialog} dialog @param {SipRequest} request */
  post(dialog, { method, headers = [], sdp = "", count = ++dialog.count, branch = randomWord() }) {
    const lines = [
      `${method} ${dialog.uri} SIP/2.0`,
      `Via: SIP/2.0/WSS ${this.#host};branch=z9hG4bK${branch}`,
      "Max-Forwards: 70",
      `From: ${dialog.from}`,
      `To: ${dialog.to}`,
      `Call-ID: ${dialog.id}`,
      `CSeq: ${count} ${method}`,
      `Contact: ${this.contact}`,
    ];
    this.send(write([...lines, ...headers], sdp));
    return { count, branch };
  }

  /**
   * Sends a request, logs in if the switch asks for that, and returns the final response.
   * @param {Dialog} dialog @param {SipRequest} request
   * @param {(response: Message, sent: { count: number, branch: string }) => void} [progress]
   */
  async ask(dialog, request, progress) {
    const first = await this.#exchange(dialog, request, progress);
    if (![401, 407].includes(first.status)) return first;
    const headers = [...(request.headers ?? []), proof(first, dialog.uri, this.login)];
    return this.#exchange(dialog, { ...request, headers }, progress);
  }

  /** @type {Connection["ask"]} */
  #exchange(dialog, request, progress) {
    const sent = this.post(dialog, request);
    const key = `${dialog.id} ${sent.count} ${request.method}`;
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.#waiting.get(key)?.(NO_ANSWER), PATIENCE_MS);
      this.#waiting.set(key, (response) => {
        clearTimeout(timer);
        if (response.status < 200) return progress?.(response, sent);
        this.#waiting.delete(key);
        if (response.method === "INVITE" && response.status >= 300) {
          this.post({ ...dialog, to: response.header("To") }, { method: "ACK", ...sent });
        }
        resolve(response);
      });
    });
  }

  /** @param {Message} message */
  #receive(message) {
    const id = message.header("Call-ID");
    const isNew = !message.header("To").includes(";tag=");
    if (message.status) this.#waiting.get(`${id} ${message.header("CSeq")}`)?.(message);
    else if (!id || message.method === "ACK") return;
    else if (this.calls.has(id)) this.calls.get(id)(message, this);
    else if (message.method === "INVITE" && isNew && this.onCall) this.onCall(message);
    else if (["NOTIFY", "OPTIONS"].includes(message.method)) this.send(message.response("200 OK"));
    else this.send(message.response(isNew ? "405 Method Not Allowed" : "481 No Such Call"));
  }
}
