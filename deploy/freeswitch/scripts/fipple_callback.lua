-- Lets a PSAP's callback into a switch that is full or overloaded, and says which phone it is for.
--
--   API: lua fipple_callback.lua remember <account> <device> <callback number>
--          That phone has dialed an emergency number. New calls then have fipple_after_emergency.
--   API: lua fipple_callback.lua callers <account>
--          Answers +OK, then a line for each such phone of the last hour:
--          <device> <callback number> <milliseconds since it dialed>.
--   luarun fipple_callback.lua expect <number>
--          An emergency call has gone out with this caller ID.
--   API: lua fipple_callback.lua admit <uuid>
--          Answers "admitted" or nothing. dialplan/fipple/overload.xml asks before it refuses.
--
-- Nothing tells a callback from other calls to that number. It is often the main number, which
-- everybody calls in an emergency, and they must not use up the reserve for emergency calls. So
-- a call gets in
--
--   while half of the reserve is free,
--   or else in one of the slots that each emergency call brings,
--   or else in place of an admitted caller who has reached nobody.

-- As long as nodes route callbacks, and ring the phone that dialed: see
-- node/layers/pbx/src/emergency_callback.rs.
local WINDOW_SECONDS, RING_SECONDS = 3600, 30

-- Calls to one number in the first half of the reserve. More would prolong a CPU overload.
local CALLS_MAX = 30

local SLOTS = 3

-- In the hash, each number has the time and the admitted calls. Those in a slot have this prefix.
local IN_SLOT = "+"

local api = freeswitch.API()

-- The last digits are the same in every number format.
local function key_of(number)
  local digits = number:match("^[^;@>]*"):match("%d%d%d%d%d%d$")
  return digits and "fipple_callbacks/" .. digits
end

local function is_recent(time)
  return math.abs(os.time() - time) < WINDOW_SECONDS
end

-- Whether this share of the reserve is free, in sessions and in RTP ports.
local function is_free(share)
  local status = api:execute("status")
  local used = tonumber(status:match("(%d+) session%(s%) %- peak") or "") or 0
  local most = tonumber(status:match("(%d+) session%(s%) max") or "") or 0
  local core = api:execute("xml_locate", "configuration configuration name switch.conf")
  local first = core:match('"rtp%-start%-port" value="(%d+)"') or 16384
  local last = core:match('"rtp%-end%-port" value="(%d+)"') or 32768
  most = math.min(most, (last - first) / 2)
  local ordinary = tonumber(api:execute("global_getvar", "fipple_max_sessions")) or most
  return most - used > (most - ordinary) * share
end

local function expect(key)
  local admitted = api:execute("hash", "select/" .. key):match("^%d+(.*)") or ""
  -- The last quarter stays free, however many emergency calls there are.
  if admitted ~= "" and is_free(1 / 4) then
    admitted = admitted:gsub("%" .. IN_SLOT, "")
  end
  api:execute("hash", ("insert/%s/%.0f%s"):format(key, os.time(), admitted))
  for digits, time in api:execute("hash_dump", "db fipple_callbacks"):gmatch("s_(%d+)/(%d+)") do
    if not is_recent(time) then
      api:execute("hash", "delete/fipple_callbacks/" .. digits)
    end
  end
end

-- Whether a caller has reached nobody, and no longer rings the phone that dialed.
local function is_waiting(uuid)
  local channel = api:execute("uuid_dump", uuid)
  local began = tonumber(channel:match("Channel%-Created%-Time: (%d+)") or "0") / 1e6
  local is_ringing = not channel:find("\nAnswer%-State: answered")
    or channel:find("\nvariable_current_application: bridge\n")
  return channel:find("Bridged%-Time: 0\n") and not channel:find("\nvariable_conference_name:")
    and not (is_ringing and os.time() - began < RING_SECONDS)
end

-- Hangs up on the caller who has waited longest, and returns that call's prefix.
local function preempt(calls)
  for index, call in ipairs(calls) do
    if is_waiting(call.uuid) then
      api:execute("uuid_kill", call.uuid .. " SWITCH_CONGESTION")
      return table.remove(calls, index).prefix
    end
  end
end

-- There is no lock: calls that arrive together may share a slot.
local function admit(key, new)
  local time, admitted = api:execute("hash", "select/" .. key):match("^(%d+)(.*)")
  if not (time and is_recent(time)) then
    return false
  end
  local calls, taken = {}, 0
  for prefix, uuid in admitted:gmatch("(%" .. IN_SLOT .. "?)(%S+)") do
    -- A carrier's call passes through several contexts.
    if uuid == new then
      return true
    elseif api:execute("uuid_exists", uuid) == "true" then
      calls[#calls + 1], taken = { prefix = prefix, uuid = uuid }, taken + #prefix
    end
  end
  local prefix = #calls < CALLS_MAX and is_free(1 / 2) and ""
    or taken < SLOTS and IN_SLOT or preempt(calls)
  if prefix then
    local words = { time }
    for _, call in ipairs(calls) do
      words[#words + 1] = call.prefix .. call.uuid
    end
    api:execute("hash", ("insert/%s/%s %s%s"):format(key, table.concat(words, " "), prefix, new))
  end
  return prefix ~= nil
end

-- The phones that have dialed within the window. The others are forgotten.
local function recent_callers(Common)
  local all = api:execute("hash_dump", "db fipple_callers")
  local callers = {}
  for key, tick, number in all:gmatch("D/fipple_callers_([^/\n]+)/(%d+) (%S+)") do
    local age_ms = Common.ms_since(tick)
    if age_ms < WINDOW_SECONDS * 1000 then
      local device, account = key:match("^(.*)%*(.*)$")
      callers[#callers + 1] = { account = account, device = device, number = number, ms = age_ms }
    else
      Common.hash("delete_ifmatch", "fipple_callers", key, tick .. " " .. number)
    end
  end
  return callers
end

local function remember(Common, account, device, number)
  recent_callers(Common)
  local entry = ("%.0f %s"):format(Common.tick(), number)
  Common.hash("insert", "fipple_callers", device .. "*" .. account, entry)
  api:execute("global_setvar", "fipple_after_emergency=true")
end

local function list_callers(Common, account)
  local callers = recent_callers(Common)
  if not callers[1] then
    api:execute("global_setvar", "fipple_after_emergency=")
    -- A phone may have dialed meanwhile.
    callers = recent_callers(Common)
    if callers[1] then
      api:execute("global_setvar", "fipple_after_emergency=true")
    end
  end
  local lines = { "+OK\n" }
  for _, caller in ipairs(callers) do
    if caller.account == account then
      lines[#lines + 1] = ("%s %s %.0f\n"):format(caller.device, caller.number, caller.ms)
    end
  end
  return table.concat(lines)
end

-- Only on demand: `admit` runs for each call that an overloaded switch refuses.
local function load_common()
  return dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
end

if argv[1] == "remember" and argv[4] then
  remember(load_common(), argv[2], argv[3], argv[4])
  stream:write("+OK\n")
elseif argv[1] == "callers" and argv[2] then
  stream:write(list_callers(load_common(), argv[2]))
elseif argv[1] == "expect" then
  local key = key_of(argv[2] or "")
  return key and expect(key)
elseif argv[1] == "admit" and argv[2] then
  -- No node has looked for the DID yet.
  for _, name in ipairs({ "destination_number", "sip_h_P-Called-Party-ID", "sip_to_user" }) do
    local key = key_of(api:execute("uuid_getvar", argv[2] .. " " .. name) or "")
    if key and admit(key, argv[2]) then
      return stream:write("admitted")
    end
  end
end
