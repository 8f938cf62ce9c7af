// What the node sends, as far as the pages use it. /openapi.json describes the fields.

type Role = "receptionist" | "supervisor";

interface NodeMessage {
  code: string;
  arguments: string[];
  /** The positions of the arguments that are never translated, such as names. */
  literals?: number[];
}

/** A person, another extension, or one number of a contact. */
interface DirectoryEntry {
  id: string;
  name: string;
  extension: string;
  status?: "available" | "dnd" | "forwarded" | "offline" | "ringing" | "talking" | null;
  has_voicemail?: boolean;
}

interface Session {
  role: "operator" | "admin" | "user" | null;
  name?: string;
  account_id?: string;
  owner_id?: string;
  user_role?: Role | null;
  /** Null without a second factor. */
  recovery_codes?: number | null;
  node: string;
  https_url: string | null;
  full_members?: string[];
}

interface Account {
  id: string;
  name: string;
  timezone?: string;
  caller_id?: { external?: { number?: string } };
  provision?: {
    registrar?: string;
    backup_registrar?: string;
    srv_domain?: string;
    url?: string;
    lines?: Record<string, string[]>;
  };
  realm?: string;
  /** In lists: the accounts above it, from the top. */
  tree?: string[];
  language?: string;
  music_on_hold?: { media_id?: string };
  emergency_location?: Address;
  emergency_sites?: Record<string, Address>;
  emergency_alerts?: { users?: string[]; emails?: string[] };
  max_connect_failures?: number;
  operator_number?: string;
}

type Address = Record<string, string | undefined>;

interface PhoneLocation {
  site: string;
  address: string;
  callback_number: string;
}

interface EmergencyCall extends PhoneLocation {
  call_id: string;
  started_at_ms: number;
  number: string;
  is_test: boolean;
  user_name: string;
  device_name: string;
  caller_number: string;
}

interface EmergencyStatus {
  problems: Notice[];
  switches: { name: string; test_number: string | null }[];
  phones: (PhoneLocation & { id: string; name: string })[];
}

interface Person {
  unassigned_numbers?: string[];
  id: string;
  first_name: string;
  last_name: string;
  email: string;
  extension: string;
  other_extensions?: string[];
  numbers: string[];
  zone?: string;
  voicemail: boolean;
  may_call: "inside" | "national" | "everywhere";
  is_admin: boolean;
  role?: Role;
  has_second_factor?: true;
  username: string;
  can_log_in: boolean;
  is_forwarded: boolean;
  do_not_disturb: boolean;
  account_do_not_disturb?: true;
  limited_to?: "inside" | "national";
  phones: { id: string; name: string; username: string }[];
  phone?: PhoneSettings;
  pin?: string;
  named_by?: Mention[];
}

interface Mention {
  collection: string;
  id: string;
  name: string;
  needs_attention: boolean;
  sends_email?: boolean;
}

interface PhoneSettings {
  id: string;
  username: string;
  password: string;
  realm: string;
  server: string | null;
  local_server?: string | null;
  public_server?: string | null;
  backup_server?: string | null;
  local_backup_server?: string | null;
  public_backup_server?: string | null;
  srv_domain?: string | null;
  expiry_seconds?: number;
  link: string | null;
  qr_svg: string | null;
}

interface AccountSwitches {
  /** The main zone comes first. */
  zones: ZoneServers[];
  default_zone: string | null;
}

interface ZoneServers {
  zone: string;
  primary: { address: string; switch: string | null } | null;
  backup: ZoneServers["primary"];
  expiry_seconds: number;
  outdated_phones: string[];
  domain: string;
  dns_records: string[];
}

interface PhoneState {
  device_id: string;
  registered: boolean;
  address: string | null;
  reason?: string;
  since_ms?: number | null;
}

interface Leg {
  id: string;
  ack_timeout: boolean;
  name: string;
  number: string;
  device_id: string;
  user_id: string;
  started_at_ms: number;
  answered_at_ms: number | null;
  ended_at_ms: number | null;
  has_talked: boolean;
  disposition: string;
  verstat: string | null;
  attestation: string | null;
  sound: string | null;
  application: string | null;
}

interface Call {
  id: string;
  aliases: string[];
  dialled: string;
  dialled_name: string;
  outcome: string | null;
  /** How it counts in its list. Null while it is up. */
  result:
    "answered" | "answered_elsewhere" | "missed" | "not_answered" | "callback" | "blocked" | null;
  /** By the ID of the user. */
  missed_by: string[];
  user_outcomes: Record<string, string>;
  talk_ms: number;
  legs: Leg[];
}

interface Story {
  summary: string;
  moments: { at_ms: number; kind: string; text: string; node_name?: string }[];
  sound: { leg: string; text: string; sound: string }[];
}

interface Notice {
  key: string;
  severity: "critical" | "warning";
  title: string;
  effect: string;
  remedy: string;
}

interface Member {
  id: string;
  name: string;
  state: "alive" | "draining" | "down";
  role: "full" | "edge";
  zone: string;
  local: boolean;
  address: string;
  via?: string[];
  paths?: { to: string; state: "relayed" | "blocked"; via: string[] }[] | null;
  version: string;
  started_at_ms: number;
  round_trip_ms: number | null;
  calls: number | null;
}

interface SwitchStatus {
  version: string | null;
  public_address: string | null;
  profiles: {
    profile: "phones" | "phones_ipv6" | "trunks" | "visitors";
    address: string;
    sip_port: number;
    tls_port: number | null;
    wss_port: number | null;
  }[];
  problems: { is_critical: boolean; title: string; effect: string; remedy: string }[];
}

interface ManagedSwitch {
  name: string;
  settings: Record<string, string | number | boolean | string[] | null>;
  status: SwitchStatus | null;
  is_local: boolean;
  is_applying: boolean;
}

interface Switch {
  name: string;
  zone: string;
  address: string;
  state: string;
  attached_to: string | null;
  is_foreign: boolean;
  reachable_from: string[];
  profiles_down: string[];
  home: string | null;
  pair: { address: string; standby: string | null; is_ready: boolean } | null;
  origin: "managed" | "added" | "configured";
}

type Verdict = "ok" | "limited" | "unknown" | "fails";

/** What its failure would do. */
interface Machine {
  name: string;
  is_down: boolean;
  verdict: Verdict;
  answers: {
    topic: "node" | "calls" | "phones" | "trunks" | "emergency" | "credit" | "data" | "branches";
    verdict: Verdict;
    text: string;
    affected: string | null;
    remedy: string | null;
  }[];
}

/** A message or a recording. */
interface Sound {
  id: string;
  call: string;
  who: string;
  where: string;
  at_ms: number;
  is_new: boolean;
  length_ms?: number;
  number?: string;
  mailbox?: string;
  transcription?: {
    result: "success" | "error";
    text?: string;
    retrying?: boolean;
    over_allowance?: boolean;
  };
  path: string;
}

/** What a browser logs in with at a switch. */
interface BrowserLogin {
  websockets: string[];
  lacks_primary?: boolean;
  realm: string;
  username: string;
  password: string;
  /** What a visitor can call. */
  numbers?: string[];
}

/** What the SIP requests of one call or registration have in common. */
interface Dialog {
  id: string;
  uri: string;
  from: string;
  to: string;
  count: number;
}

interface SipRequest {
  method: string;
  headers?: string[];
  sdp?: string;
  /** Those of the request that an ACK or a CANCEL belongs to. */
  count?: number;
  branch?: string;
}

/** Something that needs attention, as Home shows it. */
interface Finding {
  key: string;
  tone: "warn" | "bad";
  title: string;
  effect: string;
  remedy?: string;
  button?: { text: string; href: string };
}

/** A document of an account. /v2/schemas has the fields of each kind. */
interface Doc {
  [field: string]: any;
}

/** What the form of a document gets. A new document has none. */
interface FormProperties {
  document?: Doc;
  saved?: (document: Doc) => void;
  beside?: View;
}

/** A time rule or a set of them, with `collection`, `kind` and `members`. */
type Times = Doc;

/** For each day from Monday, its periods in seconds after midnight. */
type Week = number[][][];

interface Closure {
  name: string;
  from: string;
  until?: string;
  start?: string;
  end?: string;
  yearly?: boolean;
  rrule?: string;
  except?: string[];
}

interface Step {
  module: string;
  data: Doc;
  children?: Record<string, Step>;
  /** Changes to the document of a menu that are not saved yet. */
  menu?: { greeting?: string; hunt?: boolean };
}

interface Draft {
  name: string;
  numbers: string[];
  patterns?: string[];
  flow?: Step;
}

/** The documents that steps can name. */
interface Things {
  lists: Record<string, Doc[]>;
  get: (id: string) => Doc | undefined;
  name: (id: string) => string;
  /** Whether it is a former extension that a step still dials. */
  isVacant: (number: string) => boolean;
}

/** A branch of a step that chooses. */
interface Arm {
  branch: string;
  label: string;
  detail?: string;
  /** What happens if it has no step. */
  empty?: string;
  /** The time rule that chooses it. */
  rule?: string;
}

type AboutStep<T> = (step: Step, things: Things) => T;

/** A kind of step. */
interface Kind {
  id?: string;
  /** A new step gets the first of these modules, and `data`. */
  modules: string[];
  data?: Doc;
  /** Whether a step with such a module is of this kind. */
  fits?: (step: Step) => boolean;
  icon: string;
  tone: string;
  name: string;
  about: string;
  title: AboutStep<string>;
  detail?: AboutStep<string>;
  wrong?: AboutStep<string | false>;
  /** The collection that `id` chooses from, or the setting with a number. */
  refers?: string;
  text?: string;
  /** When the call goes on after a step that rings. */
  after?: string;
  ringsNobody?: AboutStep<boolean>;
  /** When the call continues after a step that otherwise takes it over. */
  failure?: string;
  /** Its part of a sentence if its audio is unavailable, and the call takes the branch `failed`. */
  unplayable?: string;
  /** Whether the preview asks which branch the call takes. */
  forks?: boolean;
  arms?: AboutStep<Arm[]>;
  isLast?: boolean;
  /** Its part of a sentence: what happens, or what the caller does. */
  says?: AboutStep<string>;
  does?: AboutStep<string>;
}

interface Reference {
  types?: string[];
  inherited?: boolean;
  type_from?: string;
  number?: string;
}

/** A part of /v2/schemas/all. */
interface Schema {
  type?: string;
  title?: string;
  description?: string;
  default?: unknown;
  enum?: string[];
  minLength?: number;
  minimum?: number;
  maximum?: number;
  properties?: Record<string, Schema>;
  required?: string[];
  additionalProperties?: Schema;
  items?: Schema;
  anyOf?: Schema[];
  "x-branch-keys"?: string;
  "x-branches"?: { key: string; title: string }[];
  "x-category"?: string;
  "x-choices"?: { value: string; title?: string }[];
  "x-effect"?: string;
  "x-form"?: string;
  "x-keys-refer-to"?: Reference;
  "x-order"?: string[];
  "x-refers-to"?: Reference;
  "x-secret"?: boolean;
  "x-step"?: boolean;
  "x-type"?: string;
  "x-unit"?: string;
  "x-writer"?: string;
}

interface Warning {
  path: string;
  message: string;
}

interface Findable {
  icon: string;
  name: string;
  hint: string;
  /** Other names for it. */
  terms?: string[];
  /** Added to its score. */
  weight?: number;
  /** Whether it is listed only once something is typed, or on request. */
  isRare?: boolean;
  /** What it is listed under while nothing is typed. */
  heading?: string;
}

interface Result extends Findable {
  path: string;
  /** The `data-setting` of a generated field, or "" for a label on a hand-made page. */
  setting?: string;
}

/** An event of a field. */
interface Changed {
  target: HTMLInputElement & { selectedIndex: number };
}

/** What `html` returns, or anything else that a page can show. */
type View = any;
