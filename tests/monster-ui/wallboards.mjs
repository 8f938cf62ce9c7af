// Switchboard Lite and Parking Lot, two apps that were not made by Kazoo's makers.

export const wallboards = {
  async "Switchboard shows who talks to whom"({ ui, peers, find }) {
    const [bob, cleo] = await Promise.all(
      ["Bob", "Cleo"].map((name) => find("devices", `${name}'s phone`)),
    );
    await ui.open("switchboard");
    const [caller, called] = [await peers("call", "101", "102"), await peers("gets_call", "102")];
    await ui.sees(`[id="${bob.id}"]`, /In Call[^]*102/);
    await ui.sees(`[id="${cleo.id}"]`, /In Call[^]*Bob M[^]*101/);
    await peers("talk", caller, called);
    await peers("hold", called);
    await ui.sees(`[id="${cleo.id}"]`, "On Hold");
    await peers("forget");
    for (const { id } of [bob, cleo]) await ui.sees(`[id="${id}"]`, "Idle");
  },

  async "Parking Lot shows a caller, and picks him up"({ ui, peers, ask, find, realm }) {
    const ada = await find("users", "Ada", "first_name");
    const login = { username: "104", password: "ada-secret" };
    await ask("PUT", "devices", { name: "Ada's phone", owner_id: ada.id, sip: login });
    await peers("register", { ...login, realm });
    const cleo = await peers("call", "102", "*37");
    await peers("hears", cleo, "music");
    await ui.open("parkinglot");
    await ui.sees(".parked-call", /102[^]*7/);
    await ui.find(".parked-call").hover();
    await ui.sees(".call-parker", "Cleo Miller 102");
    await ui.click(".parked-call_slot");
    await peers("talk", cleo, await peers("gets_call", "104"));
  },
};
