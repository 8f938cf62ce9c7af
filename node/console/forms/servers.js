// Which servers a switch can use. The node stores others too, and reports them as unusable.

/** Whether a text is HOST or HOST:PORT. @param {string} text */
export function isServer(text) {
  /** @param {string} host */
  const isIpv6 = (host) => /^[\da-f:.]+$/i.test(host) && URL.canParse(`http://[${host}]`);
  const [, name, address, port = "5060"] =
    /^(?:([\w-]+(?:\.[\w-]+)*)|\[(.*)\])(?::(\d+))?$/.exec(text) ?? [];
  const isHost = name ? name.length <= 253 : isIpv6(address ?? text);
  return isHost && Number(port) > 0 && Number(port) <= 65_535;
}
