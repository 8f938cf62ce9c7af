// What an operator prepares before a company's admin opens Monster UI.
import { mailServer, webServer } from "./servers.mjs";
import { serveSite } from "./site.mjs";

export const ADMIN = { username: "ada@example.com", password: "Wheel-of-7", account: "Harbour" };

/** Monster UI covers its pages with a tour until a user has seen it. */
export const WITHOUT_TOURS = {
  myaccount: { showfirstUseWalkthrough: false },
  voip: {
    showDashboardWalkthrough: false,
    showGroupsWalkthrough: false,
    showUsersWalkthrough: false,
    showStrategyFirstWalkthrough: false,
    showStrategySecondWalkthrough: false,
  },
};

/** The apps that people install beside Monster UI's own. */
const OTHER_APPS = { parkinglot: "Parking Lot", switchboard: "Switchboard" };

export async function startCompany(lab, folder) {
  const real = await lab.takeRealSwitch();
  if (!real) throw new Error("there is no switch: use tests/monster-ui/run");
  const site = await serveSite(folder, () => lab.nodes[0].api);
  lab.afterwards.push(site.close);
  const [mail, web] = [await mailServer(lab), await webServer(lab)];
  await lab.start(["alpha"], { env: { FIPPLE_API_CORS: site.url } });
  const company = await foundCompany(lab, real.carrier);
  const { node, id } = company;
  const email = { server: mail.address, from: "pbx@example.com", encryption: "none" };
  node.run("docs", "put", "cluster", "email", JSON.stringify(email));
  node.run("account", "allow", id, web.address);
  return { ...company, site, mail, web, peers: real.peers };
}

/** The account, with its admin, its star codes and a carrier at this address. */
export async function foundCompany(lab, carrier) {
  const [node] = lab.nodes;
  node.run("docs", "put", "cluster", "monster_ui", JSON.stringify({ apps: OTHER_APPS }));
  const { id, realm } = await node.ask("PUT", "/v2/accounts", {
    name: ADMIN.account,
    realm: "harbour.example",
    timezone: "America/Chicago",
    wnm_allow_additions: true,
  });
  /** A request below the account, with the admin key. */
  const ask = (method, path, data) => node.ask(method, `/v2/accounts/${id}/${path}`, data);
  const { username, password } = ADMIN;
  const admin = { first_name: "Ada", last_name: "Byron", username, password, email: username };
  await ask("PUT", "users", { ...admin, priv_level: "admin", ui_help: WITHOUT_TOURS });
  node.run("account", "features", id);
  const [server, port] = carrier.split(":");
  const gateway = { server, port: +port, username: "telco", password: "carrier", register: true };
  await ask("PUT", "resources", { name: "Telco", rules: [".*"], gateways: [gateway] });
  await ask("PUT", "callflows", { numbers: ["no_match"], flow: { module: "resources", data: {} } });
  /** The whole document whose field has this value. */
  async function find(collection, value, field = "name") {
    const [found] = await ask("GET", `${collection}?full_docs=true&filter_${field}=${value}`);
    if (!found) throw new Error(`${collection} has no ${field} ${value}`);
    return found;
  }
  return { node, ask, find, id, realm };
}
