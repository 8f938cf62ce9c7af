-- Shows BLF across switches. Each switch sends the others all of an account's lamps that are lit
-- there, whenever one changes. So a lost message does no lasting harm, and no node is needed.
-- Queues and pickup load this file to learn whose phone is in use, and where.
--
--   API: luarun fipple_presence.lua relay
--          The thread that sends and shows the lamps.
--   API: luarun fipple_presence.lua profiles
--          The thread that tells a subscriber of calls in the other SIP profiles for phones.
--
-- A lamp is <proto>+<user>, and its state "early" or "confirmed". The message is an INVITE, because
-- that takes the same way as calls. The other switch reads its header, and rejects it.

-- Changes within this time share a message.
local GATHER_MS = 100

-- mod_sofia has answered a SUBSCRIBE by then. It also limits how often the channels are listed.
local PROBE_MS = 500

-- Lit lamps are sent again after the first time, and go out after the second without that.
local REPEAT_MS, EXPIRY_MS = 15000, 50000

-- That many make an INVITE of four or five packets.
local LAMPS_MAX = 200

local RECEIVED, OWN_HEADER = "fipple::lamps", "Fipple-Relayed"

-- A leg with a lamp in these SIP profiles leads to a phone at another switch.
local LINK_PROFILES = {
  external = true, ["external-ipv6"] = true, fipple_ties = true, ["fipple_ties-ipv6"] = true,
}

local CHANNEL_STATES = { early = "CS_ROUTING", confirmed = "CS_EXECUTE", terminated = "CS_HANGUP" }

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
-- By realm or account ID, the account. By address, the state and the switch of a phone elsewhere.
local accounts, elsewhere = Common.realm("fipplerealms"), Common.realm("fipplelamps")

local Presence = {}

-- Shows "early", "confirmed" or "terminated" on the lamps that watch an address.
function Presence.show(proto, address, state, is_relayed, call)
  local event = freeswitch.Event("PRESENCE_IN")
  local headers = {
    proto = proto, login = address, from = address, event_type = "presence",
    alt_event_type = "dialog", status = CHANNEL_STATES[state], ["answer-state"] = state,
    ["channel-state"] = CHANNEL_STATES[state], ["presence-call-direction"] = "inbound",
    -- Without a name for the call, phones get no state.
    ["unique-id"] = call or address, [OWN_HEADER] = is_relayed and "true" or nil,
  }
  for name, value in pairs(headers) do
    event:addHeader(name, value)
  end
  event:fire()
end

local function state_of_channel(value)
  local rings = value("direction") == "outbound"
    and ({ DOWN = true, EARLY = true, RINGING = true })[value("callstate")]
  return rings and "early" or "confirmed"
end

-- The state of each phone that has a call at this switch, by its address.
function Presence.here()
  local states = {}
  for leg, value in Common.channels() do
    local address = value("presence_id") or ""
    -- The list lags behind the channels.
    if address ~= "" and states[address] ~= "confirmed"
      and Common.variable_of(leg, "presence_id") == address then
      states[address] = state_of_channel(value)
    end
  end
  return states
end

-- The state of a phone that has a call at another switch, and that switch.
function Presence.elsewhere(address)
  return elsewhere("select", address):match("^(%l+) (%S+)$")
end

-- Includes an account's lamps from now on.
function Presence.serve(account, realm)
  accounts("insert", realm, account)
  accounts("insert", account, account)
  if Common.hash("insert_ifempty", "fipplepresence", "relay", "1"):sub(1, 3) == "+OK" then
    api:execute("luarun", "fipple_presence.lua relay")
  end
end

function Presence.receive(account, words)
  local event = freeswitch.Event("CUSTOM", RECEIVED)
  event:addBody(account .. " " .. table.concat(words, " "))
  event:fire()
end

if argv[0] ~= "fipple_presence.lua" then
  return Presence
end

local Account, Home = Common.script("fipple_account.lua"), Common.script("fipple_home.lua")

-- By account: `calls` and `links` have, for each lamp, the states of its calls here and the legs to
-- a phone elsewhere. `sites` has the last message of each switch, `shown` what follows from them,
-- and `stale` the lamps on which the switch may have shown something else.
local offices = {}

local function office_of(account)
  offices[account] = offices[account]
    or { calls = {}, links = {}, sites = {}, shown = {}, stale = {}, sent = "", repeats = 0 }
  offices[account].has_changed = true
  return offices[account]
end

-- The account and the lamp of an address. A conference's domain is that of the switch.
local function lamp_of(proto, address)
  local user, realm = (address or ""):match("^([%w+*._-]+)@([%w._-]+)")
  proto = (proto == "any" or not proto) and "sip" or proto
  local prefix, rest = (user or ""):match("^(%l+)%+(.+)$")
  proto, user = prefix or proto, rest or user
  local account = user and accounts("select", proto == "conf" and user:match("^[^-]*") or realm)
  return account and account:match("^[%w_-]+$"), user and proto .. "+" .. user
end

local function state_of(event)
  local state = event:getHeader("Answer-State")
  if state == "hangup" or state == "terminated" or not state then
    return nil
  end
  local rings = state ~= "answered" and event:getHeader("Call-Direction") == "outbound"
  return rings and "early" or "confirmed"
end

local function note(event)
  local is_probe = event:getHeader("Event-Name") == "PRESENCE_PROBE"
  local address = event:getHeader(is_probe and "to" or "from")
  local account, lamp = lamp_of(event:getHeader("proto"), address)
  if not account or event:getHeader(OWN_HEADER) then
    return
  end
  local office, call = office_of(account), event:getHeader("Unique-ID")
  local channel = event:getHeader("Channel-Name")
  office.stale[lamp] = true
  -- What an application shows on a phone's lamp reaches each switch from a node.
  if call and not is_probe and (channel or not lamp:find("^sip%+")) then
    local profile = (channel or ""):match("^sofia/(.-)/") or ""
    local lamps = LINK_PROFILES[profile] and office.links or office.calls
    lamps[lamp] = lamps[lamp] or {}
    lamps[lamp][call] = state_of(event)
  end
end

local function note_message(text, now_ms)
  local words = Common.words(text)
  local office, site, number = office_of(words[1]), words[2] or "", tonumber(words[3] or "") or 0
  local last = office.sites[site]
  -- UDP can swap two messages. A large step back is a clock that was set.
  if last and number < last.number and last.number - number < REPEAT_MS then
    return
  end
  local lamps = {}
  for index = 4, math.min(#words, LAMPS_MAX + 3) do
    local lamp, mark = words[index]:match("^(%l+%+[%w+*._-]+)(=?)$")
    lamps[lamp or "sip+-"] = mark == "=" and "early" or "confirmed"
  end
  office.sites[site] = { number = number, lamps = lamps, heard_ms = now_ms }
end

-- The state of each lamp that is lit by these calls. Forgets those that are over.
local function lit_by(lamps, checks)
  local lit = {}
  for lamp, calls in pairs(lamps) do
    for call, state in pairs(calls) do
      if checks and lamp:find("^sip%+") and not Common.exists(call) then
        calls[call] = nil
      elseif lit[lamp] ~= "confirmed" then
        lit[lamp] = state
      end
    end
    lamps[lamp] = lit[lamp] and calls
  end
  return lit
end

local function send(account, features, text, now_ms)
  -- An account that is back to one switch has no file.
  if not features.sites[1] then
    return
  end
  local words = Common.words(("lamps %s %.0f %s"):format(features.switch[1], now_ms, text))
  for _, site in ipairs(features.sites) do
    local variables, target = Home.leg(account, features, site, words)
    if variables then
      api:execute("bgapi", ("originate {%s,process_cdr=false,absolute_codec_string=PCMU}%s &hangup")
        :format(variables, target))
    end
  end
end

local function publish(account, office, features, now_ms)
  local is_due = math.abs(now_ms - (office.sent_ms or 0)) >= REPEAT_MS
  local here, words = lit_by(office.calls, is_due), {}
  for lamp, state in pairs(here) do
    words[#words + 1] = lamp .. (state == "early" and "=" or "")
  end
  table.sort(words)
  local text = table.concat(words, " ", 1, math.min(#words, LAMPS_MAX))
  if text ~= office.sent or is_due and office.repeats > 0 then
    -- That all lamps are out is repeated only once.
    office.repeats = (text ~= office.sent or text ~= "") and 1 or 0
    office.sent, office.sent_ms = text, now_ms
    send(account, features, text, now_ms)
  end
  return here
end

local function show(office, features, here, now_ms)
  local lit, places = {}, {}
  for site, message in pairs(office.sites) do
    office.sites[site] = math.abs(now_ms - message.heard_ms) < EXPIRY_MS and message or nil
    for lamp, state in pairs(office.sites[site] and message.lamps or {}) do
      if lit[lamp] ~= "confirmed" then
        lit[lamp], places[lamp] = state, site
      end
    end
  end
  local function update(lamp, state)
    local proto, user = lamp:match("^(%l+)%+(.+)$")
    local domain = proto == "conf" and api:execute("global_getvar", "domain") or features.realm[1]
    local address = user .. "@" .. (domain or "")
    if proto == "sip" and state then
      elsewhere("insert", address, state .. " " .. places[lamp])
    elseif proto == "sip" then
      elsewhere("delete", address)
      -- A leg that is still up leads to whoever the phone has transferred the call to.
      for link, link_state in pairs(office.links[lamp] or {}) do
        if link_state == "confirmed" then
          Common.set(link, "presence_id", "")
          office.links[lamp][link] = nil
        end
      end
    end
    if not here[lamp] then
      Presence.show(proto, address, state or "terminated", true)
    end
  end
  for lamp in pairs(office.shown) do
    if not lit[lamp] then
      update(lamp, nil)
    end
  end
  for lamp, state in pairs(lit) do
    if state ~= office.shown[lamp] or office.stale[lamp] then
      update(lamp, state)
    end
  end
  office.shown, office.stale = lit, {}
end

local function flush(now_ms, is_review)
  for account, office in pairs(offices) do
    if office.has_changed or is_review then
      office.has_changed, office.features = false, Account.read(account, office.features)
      show(office, office.features, publish(account, office, office.features, now_ms), now_ms)
      local is_idle = office.repeats == 0
      for _ in pairs(lit_by(office.links, is_review)) do
        is_idle = false
      end
      for _ in pairs(office.sites) do
        is_idle = false
      end
      offices[account] = not is_idle and office or nil
    end
  end
end

local function guarded(...)
  local has_run, problem = pcall(...)
  if not has_run then
    freeswitch.consoleLog("ERR", "fipple_presence.lua: " .. tostring(problem) .. "\n")
  end
end

local function relay()
  local events = freeswitch.EventConsumer("PRESENCE_IN")
  events:bind("PRESENCE_PROBE")
  events:bind("CUSTOM", RECEIVED)
  local flush_ms, review_ms, now_ms = nil, 0, Common.now_ms()
  while now_ms do
    local event = events:pop(1, flush_ms and GATHER_MS or 1000)
    if event then
      local is_message = event:getHeader("Event-Subclass") == RECEIVED
      guarded(is_message and note_message or note, is_message and event:getBody() or event, now_ms)
      flush_ms = flush_ms or now_ms + GATHER_MS
    end
    now_ms = Common.now_ms()
    local is_review = now_ms and math.abs(now_ms - review_ms) >= REPEAT_MS / 3
    if is_review or now_ms and flush_ms and (now_ms >= flush_ms or not event) then
      guarded(flush, now_ms, is_review)
      flush_ms, review_ms = nil, is_review and now_ms or review_ms
      -- Lua does not know how much memory an event holds.
      if is_review and collectgarbage then
        collectgarbage()
      end
    end
  end
end

local function repeat_calls(is_watched)
  for leg, value in Common.channels() do
    local address = value("presence_id") or ""
    if is_watched[address] and Common.variable_of(leg, "presence_id") == address then
      Presence.show("sip", address, state_of_channel(value), true, leg)
      -- Its hangup may have overtaken this.
      if not Common.exists(leg) then
        Presence.show("sip", address, "terminated", true, leg)
      end
    end
  end
end

-- mod_sofia sends changes to all profiles, but answers a SUBSCRIBE from its own profile's calls.
local function join_profiles()
  local probes = freeswitch.EventConsumer("PRESENCE_PROBE")
  while Common.now_ms() do
    local is_watched, probe = {}, probes:pop(1, 1000)
    if probe then
      repeat
        is_watched[probe:getHeader("to") or "-"], probe = true, probes:pop(0)
      until not probe
      freeswitch.msleep(PROBE_MS)
      guarded(repeat_calls, is_watched)
      collectgarbage()
    end
  end
end

if argv[1] == "relay" then
  relay()
elseif argv[1] == "profiles"
  and Common.hash("insert_ifempty", "fipplepresence", "profiles", "1"):sub(1, 3) == "+OK" then
  join_profiles()
end
