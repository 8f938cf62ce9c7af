// A carrier's SMSC. The package `smpp` reads and writes its PDUs, so none of that code is fipple's.
import { once } from "node:events";
import smpp from "smpp";

export const [LOGIN, PASSWORD] = ["harbour", "s3cret"];

export class Smsc {
  /** The version and the result of each bind. */
  binds = [];
  /** Each `submit_sm`, with the `id` that it got. */
  submitted = [];
  /** What the next ones get instead of an ID: a status, or "cut" to end the connection. */
  troubles = [];
  session;
  #server = smpp.createServer((session) => this.#serve(session));

  async start() {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    this.address = `127.0.0.1:${this.#server.address().port}`;
    return this;
  }

  stop() {
    for (const session of this.#server.sessions) session.destroy();
    this.#server.close();
  }

  #serve(session) {
    // Tests kill nodes.
    session.on("error", () => {});
    session.on("close", () => this.session === session && (this.session = undefined));
    session.on("enquire_link", (pdu) => session.send(pdu.response()));
    session.on("bind_transceiver", (pdu) => {
      const isKnown = pdu.system_id === LOGIN && pdu.password === PASSWORD;
      this.binds.push([pdu.interface_version, isKnown]);
      session.send(pdu.response({ command_status: isKnown ? 0 : smpp.ESME_RINVPASWD }));
      if (isKnown) this.session = session;
    });
    session.on("submit_sm", (pdu) => {
      const [trouble, id] = [this.troubles.shift(), (0xabc00 + this.submitted.length).toString(16)];
      this.submitted.push(Object.assign(pdu, { id, at: Date.now() }));
      if (trouble === "cut") session.destroy();
      else session.send(pdu.response(trouble ? { command_status: trouble } : { message_id: id }));
    });
  }

  /** Sends a `deliver_sm`, and returns the status of the answer. */
  deliver(fields) {
    const answered = new Promise((resolve) => this.session.deliver_sm(fields, resolve));
    return answered.then(({ command_status }) => command_status);
  }

  /** A receipt as a text, as appendix B of SMPP 3.4 suggests. */
  textReceipt(id, state) {
    const dates = "submit date:2612261200 done date:2612261201";
    const short_message = `id:${id} sub:001 dlvrd:001 ${dates} stat:${state} err:000 text:`;
    return this.deliver({ esm_class: 4, short_message });
  }

  /** A receipt in optional parameters. */
  taggedReceipt(receipted_message_id, state) {
    const message_state = smpp.MESSAGE_STATE[state];
    return this.deliver({ esm_class: 4, receipted_message_id, message_state });
  }
}
