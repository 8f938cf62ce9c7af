// Which servers a switch can use. The node stores others too, and reports them as unusable.

/** @param {string} host */
const isIpv6 = (host) => /^[\da-f:.]+$/i.test(host) && URL.canParse(`http://[${host}]`);

/** Whether a text is HOST or HOST:PORT. @param {string} text */
export function isServer(text) {
  const [, name, address, port = "5060"] =
    /^(?:([\w-]+(?:\.[\w-]+)*)|\[(.*)\])(?::(\d+))?$/.exec(text) ?? [];
  const isHost = name ? name.length <= 253 : isIpv6(address ?? text);
  return isHost && Number(port) > 0 && Number(port) <= 65_535;
}

/** Whether a text is an IP address, a network or a hostname. @param {string} text */
export function isSource(text) {
  const [, host = "", bits] = /^([^/]+)(?:\/(\d+))?$/.exec(text) ?? [];
  if (host.includes(":")) return isIpv6(host) && Number(bits ?? 0) <= 128;
  if (/[a-z]/i.test(host)) return !bits && isServer(host);
  return /^\d+(\.\d+){3}$/.test(host) && URL.canParse(`http://${host}`) && Number(bits ?? 0) <= 32;
}
