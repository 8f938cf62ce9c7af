// The messages of SIP (RFC 3261), as FreeSWITCH writes them.
import { md5 } from "./md5.js";

export const randomWord = () => crypto.randomUUID().replaceAll("-", "").slice(0, 20);

export class Message {
  /** @param {string} text */
  constructor(text) {
    const end = text.indexOf("\r\n\r\n");
    const [start, ...lines] = text.slice(0, end).split("\r\n");
    this.lines = lines;
    this.body = text.slice(end + 4);
    /** 0 for a request. */
    this.status = Number(/^SIP\/2\.0 (\d+)/.exec(start)?.[1] ?? 0);
    this.method = this.header("CSeq").split(" ").at(-1);
    this.count = Number.parseInt(this.header("CSeq"), 10);
  }

  /** The lines of one header. @param {string} name */
  all(name) {
    return this.lines.filter((line) => line.toLowerCase().startsWith(`${name.toLowerCase()}:`));
  }

  /** Empty if there is none. @param {string} name */
  header(name) {
    return (this.all(name)[0] ?? "").slice(name.length + 1).trim();
  }

  /** The response to this request. @param {string} status @param {string[]} headers */
  response(status, tag = randomWord(), headers = [], sdp = "") {
    const to = this.header("To");
    const copied = ["Via", "From", "Call-ID", "CSeq"].flatMap((name) => this.all(name));
    const tagged = to.includes(";tag=") ? to : `${to};tag=${tag}`;
    return write([`SIP/2.0 ${status}`, ...copied, `To: ${tagged}`, ...headers], sdp);
  }
}

/** @param {string[]} lines @param {string} sdp */
export function write(lines, sdp) {
  const type = sdp ? ["Content-Type: application/sdp"] : [];
  const length = `Content-Length: ${new TextEncoder().encode(sdp).length}`;
  return [...lines, ...type, length, "", sdp].join("\r\n");
}

/** The address in a header such as `Contact`. @param {string} header */
export const uriIn = (header) => /<([^>]*)>/.exec(header)?.[1] ?? header.split(";")[0];

/**
 * The header that answers a challenge (RFC 2617).
 * @param {Message} challenge @param {string} uri @param {BrowserLogin} login
 */
export function proof(challenge, uri, { username, password }, cnonce = randomWord()) {
  const isProxy = challenge.status === 407;
  const asked = challenge.header(isProxy ? "Proxy-Authenticate" : "WWW-Authenticate");
  const [realm, nonce] = ["realm", "nonce"].map((name) => asked.match(`${name}="([^"]*)"`)?.[1]);
  const [secret, request] = [`${username}:${realm}:${password}`, `${challenge.method}:${uri}`];
  const response = md5(`${md5(secret)}:${nonce}:00000001:${cnonce}:auth:${md5(request)}`);
  const fields = Object.entries({ username, realm, nonce, uri, response, cnonce });
  const quoted = fields.map(([name, value]) => `${name}="${value}"`).join(", ");
  return `${isProxy ? "Proxy-" : ""}Authorization: Digest ${quoted}, qop=auth, nc=00000001`;
}
