// What the node sends, as far as the pages use it. /openapi.json describes the fields.

interface Session {
  role: "operator" | "admin" | "user" | null;
  name?: string;
  account_id?: string;
  owner_id?: string;
  node: string;
  https_url: string | null;
  full_members?: string[];
}

interface Account {
  id: string;
  name: string;
  timezone?: string;
  caller_id?: { external?: { number?: string } };
  provision?: { registrar?: string };
}

interface Person {
  id: string;
  first_name: string;
  last_name: string;
  email: string;
  extension: string;
  numbers: string[];
  voicemail: boolean;
  may_call: "inside" | "national" | "everywhere";
  is_admin: boolean;
  username: string;
  can_log_in: boolean;
  is_forwarded: boolean;
  do_not_disturb: boolean;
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
}

interface PhoneSettings {
  id: string;
  username: string;
  password: string;
  realm: string;
  server: string | null;
  link: string | null;
  qr_svg: string | null;
}

interface PhoneState {
  device_id: string;
  registered: boolean;
  address: string | null;
  reason?: string;
}

interface Leg {
  id: string;
  name: string;
  number: string;
  device_id: string;
  user_id: string;
  started_at_ms: number;
  answered_at_ms: number | null;
  ended_at_ms: number | null;
  sound: string | null;
  application: string | null;
}

interface Call {
  id: string;
  dialled: string;
  dialled_name: string;
  is_missed: boolean;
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
}

interface Switch {
  name: string;
  attached_to: string | null;
  reachable_from: string[];
}

/** A message or a recording. */
interface Sound {
  id: string;
  call: string;
  who: string;
  where: string;
  at_ms: number;
  is_new: boolean;
  path: string;
}

/** Something that needs a hand, as Home shows it. */
interface Finding {
  key: string;
  tone: "warn" | "bad";
  title: string;
  effect: string;
  remedy?: string;
  button?: { text: string; href: string };
}

/** What `html` returns, or anything else that a page can show. */
type View = any;
