// The pages, their groups, and the words by which the search finds them.
import { collectionAt } from "./homes.js";
import { Backups } from "./pages/backups.js";
import { BlockedCallers } from "./pages/blocked-callers.js";
import { CallButtons } from "./pages/call-buttons.js";
import { Calls } from "./pages/calls.js";
import { Carriers } from "./pages/carriers.js";
import { Charges } from "./pages/charges.js";
import { CodeSheet } from "./pages/code-sheet.js";
import { Colleagues } from "./pages/colleagues.js";
import { Conferences } from "./pages/conferences.js";
import { Contacts } from "./pages/contacts.js";
import { Credit } from "./pages/credit.js";
import { Customers } from "./pages/customers.js";
import { Email } from "./pages/email.js";
import { Emergency } from "./pages/emergency.js";
import { Faxes } from "./pages/faxes.js";
import { Fraud } from "./pages/fraud.js";
import { Generated, MoreSettings, Single } from "./pages/generated.js";
import { Greetings } from "./pages/greetings.js";
import { Groups } from "./pages/groups.js";
import { Home } from "./pages/home.js";
import { Hours } from "./pages/hours.js";
import { Https } from "./pages/https.js";
import { Machines } from "./pages/machines.js";
import { Me } from "./pages/me.js";
import { Messages } from "./pages/messages.js";
import { Numbers } from "./pages/numbers.js";
import { Office } from "./pages/office.js";
import { Operators } from "./pages/operators.js";
import { People } from "./pages/people.js";
import { Phones } from "./pages/phones.js";
import { Prices } from "./pages/prices.js";
import { Probes } from "./pages/probes.js";
import { QueueReport } from "./pages/queue-report.js";
import { Queues } from "./pages/queues.js";
import { Supervisors } from "./pages/supervisors.js";
import { Retention } from "./pages/retention.js";
import { RouteTest } from "./pages/route-test.js";
import { SipTraces } from "./pages/sip.js";
import { Speech } from "./pages/speech.js";
import { StarCodes } from "./pages/star-codes.js";
import { Statements } from "./pages/statements.js";
import { SwitchSettings } from "./pages/switch.js";
import { Texts } from "./pages/texts.js";
import { Updates } from "./pages/updates.js";
import { Webhooks } from "./pages/webhooks.js";
import { account, hasRole, isAbove, isAdmin, isOperator, session } from "./session.js";
import { t } from "./words.js";

/**
 * @typedef {object} Page
 * @property {string} path
 * @property {string} icon
 * @property {string} name
 * @property {string} topics What the trade also calls it, with commas between.
 * @property {((given: { id?: string, page: Page, pages: Page[] }) => View) | undefined} Content
 * @property {string} group Empty for the pages that are always listed.
 * @property {string} collection The documents that it edits, if any.
 * @property {boolean} isListed Otherwise, the page More settings leads to it.
 */

/** @typedef {[string, string, string, Page["Content"], string, boolean?]} Line */

/**
 * Each group's pages: path, icon, name, component, topics, and who sees it if not admins.
 * @returns {[string, Line[]][]}
 */
const table = () => [
  [
    "",
    [
      ["/", "home", t`Home`, Home, t`Dashboard, Status, Alerts, Setup checklist`],
      // An admin who looks at another office is nobody there.
      [
        "/me",
        "me",
        t`Me`,
        Me,
        t`Softphone, Call forwarding, DND, Password, Two-factor (2FA), Profile`,
        isAtHome(),
      ],
      [
        "/calls",
        "call",
        t`Calls`,
        Calls,
        t`Call history, CDR, Call log, Recordings, Missed calls, Active calls`,
        true,
      ],
    ],
  ],
  [
    t`People and phones`,
    [
      [
        "/people",
        "people",
        t`People`,
        People,
        t`Users, Extensions, Employees, Roles, Invitations, Import`,
      ],
      [
        "/phones",
        "phone",
        t`Phones`,
        Phones,
        t`Devices, Provisioning, BLF keys, SIP registrations, MAC address`,
      ],
      [
        "/colleagues",
        "group",
        t`Colleagues`,
        Colleagues,
        t`Presence, Directory, Call parking`,
        isAtHome(),
      ],
      ["/contacts", "book", t`Contacts`, Contacts, t`Phone book, Address book`, true],
      ["/directories", "book", t`Dial by name`, Generated, t`Company directory, Name search`],
      [
        "/star-codes",
        "key",
        t`Star codes`,
        StarCodes,
        t`Feature codes, Service codes, Short codes`,
      ],
      ["/dial-codes", "book", t`Star code sheet`, CodeSheet, t`Print, Quick reference`, true],
      ["/supervisors", "sound", t`Supervisors`, Supervisors, t`Eavesdrop, Whisper, Barge`],
    ],
  ],
  [
    t`Call handling`,
    [
      [
        "/numbers",
        "route",
        t`Numbers`,
        Numbers,
        t`DIDs, Call flows, IVR, Auto attendant, Menus, Inbound routes, Dial plan, Call recording`,
      ],
      [
        "/hours",
        "clock",
        t`Hours`,
        Hours,
        t`Business hours, Holidays, Time conditions, Night mode`,
      ],
      ["/greetings", "sound", t`Greetings`, Greetings, t`Prompts, Announcements, Audio files`],
      ["/speech", "text", t`Speech`, Speech, t`Text to speech (TTS), Voices, Piper, Whisper`],
      ["/groups", "group", t`Ring groups`, Groups, t`Hunt groups`],
      [
        "/queues",
        "queue",
        t`Queues`,
        Queues,
        t`ACD, Agents, Call center, Wallboard`,
        hasRole("supervisor"),
      ],
      [
        "/queue-reports",
        "sum",
        t`Queue reports`,
        QueueReport,
        t`Statistics, Service level (SLA)`,
        hasRole("supervisor"),
      ],
      ["/conferences", "room", t`Conferences`, Conferences, t`Meeting rooms, Conference bridge`],
      ["/call-buttons", "outside", t`Call buttons`, CallButtons, t`Click to call, WebRTC`],
      [
        "/blocked-callers",
        "shield",
        t`Blocked callers`,
        BlockedCallers,
        t`Blacklist, Blocklist, Spam`,
        hasRole("receptionist"),
      ],
    ],
  ],
  [
    t`Messages`,
    [
      [
        "/messages",
        "voicemail",
        t`Voicemail`,
        Messages,
        t`Mailboxes, Voicemail to email, Transcription`,
      ],
      ["/texts", "text", t`Text messages`, Texts, t`SMS, Chat`],
      ["/faxes", "fax", t`Faxes`, Faxes, t`Fax to email, T.38`],
    ],
  ],
  [
    t`Outside lines`,
    [
      [
        "/carriers",
        "carrier",
        t`SIP trunks`,
        Carriers,
        t`Carriers, Providers, Gateways, Outbound routes, LCR, SMPP`,
      ],
      ["/emergency", "warning", t`Emergency calls`, Emergency, t`E911, 112, 999, Sites, Addresses`],
      [
        "/lists",
        "people",
        t`Caller lists`,
        Generated,
        t`VIP, Boss and secretary, Caller ID routing`,
      ],
      ["/route-test", "search", t`Route test`, RouteTest, t`Dry run, Troubleshooting`],
      ["/probes", "pulse", t`Uptime`, Probes, t`Monitoring, Test calls, Call quality`],
      ["/fraud", "shield", t`Fraud`, Fraud, t`Toll fraud, Trusted countries`],
    ],
  ],
  [
    t`Billing`,
    [
      [
        "/customers",
        "office",
        t`Customers`,
        Customers,
        t`Resellers, Tenants, Sub-accounts, Approved caller IDs`,
      ],
      ["/prices", "price", t`Rate decks`, Prices, t`Rates, Prices, Tariffs`],
      ["/charges", "sum", t`Charges`, Charges, t`Revenue, Costs, Margin`],
      ["/statements", "fax", t`Statements`, Statements, t`Invoices, Bills, Billed minutes`],
      ["/credit", "coin", t`Credit`, Credit, t`Prepaid, Balance, Top up, Ledger`],
    ],
  ],
  [
    t`Account`,
    [
      [
        "/office",
        "office",
        t`Settings`,
        Office,
        t`Office, Caller ID, Time zone, Language, Music on hold, Call limit`,
      ],
      ["/webhooks", "hook", t`Webhooks`, Webhooks, t`API, Integrations, CRM`],
      ["/retention", "clock", t`Retention`, Retention, t`GDPR, Privacy, Erasure`],
      ["/more", "menu", t`More settings`, MoreSettings, t`Advanced`],
    ],
  ],
  [
    t`System`,
    /** @type {Line[]} */ ([
      ["/machines", "machines", t`Machines`, Machines, t`Cluster, Nodes, Servers, Failover, Drain`],
      [
        "/switch",
        "route",
        t`Switch`,
        SwitchSettings,
        t`FreeSWITCH, SIP ports, RTP, Codecs, NAT, STUN`,
      ],
      ["/sip", "search", t`SIP traces`, SipTraces, t`Ladder, pcap, Wireshark, Call-ID`],
      ["/backups", "copy", t`Backups`, Backups, t`Restore, S3`],
      ["/updates", "update", t`Updates`, Updates, t`Upgrade, Version`],
      ["/email", "email", t`Email`, Email, t`SMTP, Mail server`],
      ["/https", "lock", t`HTTPS`, Https, t`Certificate, TLS, SSL, Let’s Encrypt`],
      ["/operators", "key", t`Operators`, Operators, t`Administrators, Password, Two-factor (2FA)`],
      ["/welcome", "plus", t`New office`, undefined, t`Add an account`],
    ]).filter(isOperator),
  ],
];

/** The pages for rarer documents. @returns {Line[]} */
const unlisted = () => [
  ["/menus", "menu", t`IVR menus`, Generated, ""],
  ["/phone_numbers", "outside", t`DID inventory`, Generated, t`Phone numbers, Porting`],
  ["/connectivity", "carrier", t`Connected PBXs`, Generated, t`Trunking, Asterisk, 3CX`],
  ["/temporal_rules", "clock", t`Time rules`, Generated, ""],
  ["/temporal_rules_sets", "clock", t`Sets of time rules`, Generated, ""],
  ["/blacklists", "shield", t`Lists of blocked callers`, Generated, ""],
  ["/clicktocall", "call", t`Callback buttons`, Generated, t`Click to call, Click to dial`],
  ["/api_keys", "key", t`API keys`, Generated, t`Tokens, REST credentials`],
  ["/limits", "shield", t`Limits`, Single, t`Quotas, Channels`, isAbove()],
  ["/rates", "price", t`Special rates`, Generated, "", isAbove()],
  ["/whitelabel", "office", t`Branding`, Single, t`White label, Monster UI`, isAbove()],
  ["/alerts", "warning", t`News in Monster UI`, Generated, ""],
];

const isAtHome = () => session?.account_id === account?.id;

/** The pages that the reader may open. The first is the default. @returns {Page[]} */
export const pages = () =>
  [...table(), /** @type {[string, Line[]]} */ ([t`Account`, unlisted()])].flatMap(
    ([group, lines], place, all) =>
      lines
        .filter(([, , , , , isShown = isAdmin()]) => isShown)
        // The few pages of an employee need no groups.
        .map(([path, icon, name, Content, topics]) => ({
          path,
          icon,
          name,
          Content,
          topics,
          collection:
            Content === Generated || Content === Single ? path.slice(1) : collectionAt(path),
          isListed: place < all.length - 1,
          group: isAdmin() ? group : "",
        })),
  );
