-- The agents of queues: who is logged in, what each is doing, and the calls that ring them.
-- fipple_queue.lua, fipple_dispatcher.lua and fipple_features.lua load this file.
--
--   API: luarun fipple_agents.lua offer <account> <agent> <queue> <caller> <ring time>
--                                       <wrap-up time> <misses> <login>...
--          Rings an agent's phones for a caller, and keeps the agent's state until the call ends.
--   Application: lua fipple_agents.lua take <queue> <caller> <agent>
--          Connects the phone that has answered or picks up with the caller, if nobody was faster.
--          The caller can be a callback: see fipple_breakout.lua.
--   Dialplan: lua fipple_agents.lua guard <presence ID>
--          Refuses another switch's offer if the phone is in use.
--
-- An agent is a user, or a phone that has none. Logins are the members of mod_fifo, where nodes
-- read them. Each may have 0 calls, so that mod_fifo rings none by itself.

-- How `guard` refuses. A phone's own 486 counts as a missed call.
local IN_USE = "CHANNEL_UNACCEPTABLE"

local UNANSWERED = { NO_ANSWER = true, ALLOTTED_TIMEOUT = true }
local DECLINED = { NO_USER_RESPONSE = true, USER_BUSY = true, CALL_REJECTED = true }
local CANCELED = { ORIGINATOR_CANCEL = true, LOSE_RACE = true, PICKED_OFF = true }

-- The pause after an attempt that has failed, and after one that could not reach the phone.
local RETRY_MS, UNREACHABLE_MS = 1000, 5000

-- The same after a refusal. A phone on its own DND would otherwise get a call every second.
local DECLINED_MS = 10000

-- A state ends by itself this long after its thread should have changed it.
local GRACE_MS = 30000
local POLL_MS = 200

-- How long a busy switch may need to connect a phone that has answered.
local TAKE_MS = 3000

-- The time to press 1 on a forwarded call. Same in Rust: tests/fixtures/rules.
local CONFIRM_SECONDS = 15

-- No telephone has this digit. It takes callers out of the queue.
local LEAVE_KEY = "D"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local states, misses = Common.realm("fippleagents"), Common.realm("fipplemisses")
local get = Common.variable_of

-- Has "<account> <agent>" for each <queue>/<login>, in hex, from an automatic logout until the next
-- change of that login. A node raises a notice for them.
local logged_out = Common.realm("fipple_logged_out")

-- Has the leg of each agent's last queue call.
local answered = Common.realm("fippleanswered")

local Agents = { LEAVE_KEY = LEAVE_KEY }

local function login_of(phone)
  return phone:match("user/([^%s)]+)") or ""
end

function Agents.leave(queue, phone)
  api:execute("fifo_member", "del " .. queue .. " " .. phone)
  logged_out("delete", Common.to_hex(queue .. "/" .. login_of(phone)))
end

-- `phone` is {fipple_account=<account>}user/<login>. The times count if the account has no file.
function Agents.join(queue, phone, rings, rests)
  Agents.leave(queue, phone)
  api:execute("fifo_member", table.concat({ "add", queue, phone, 0, rings or 15, rests or 0 }, " "))
  misses("delete", login_of(phone))
end

-- A queue's members, each with `login`, `phone`, `rings` and `rests`, and the UUIDs of its callers.
function Agents.list(queue)
  local text, members, callers = api:execute("fifo", "list " .. queue), {}, {}
  if not text:find("<fifo ") then
    -- After a restart, mod_fifo looks up who has logged in when somebody uses the queue.
    Agents.leave(queue, "nobody")
    text = api:execute("fifo", "list " .. queue)
  end
  for attributes, dial_string in text:gmatch("<member ([^>]*)>([^<]*)<") do
    local phone = dial_string:match("{fipple_account=[^}]*}user/[^%s)]+")
    local rings, rests = attributes:match('timeout="(%d+)"'), attributes:match('lag="(%d+)"')
    if phone and not attributes:find('simo="0"') then
      -- An earlier release has left the ringing to mod_fifo.
      Agents.join(queue, phone, rings, rests)
    end
    members[#members + 1] =
      phone and { login = login_of(phone), phone = phone, rings = rings, rests = rests }
  end
  for caller in (text:match("<callers>(.-)</callers>") or ""):gmatch('<caller uuid="([^"]+)"') do
    callers[#callers + 1] = caller
  end
  return members, callers
end

-- Whether a queue without members has an agent who is only on a break. The account's file tells a
-- pause from a logout a moment after the phone has left.
function Agents.are_expected(queue, features)
  for key, login in pairs(features.login) do
    if key:match("^[^/]*") == queue and login[1] ~= "leave"
      and logged_out("select", Common.to_hex(key)) == "" then
      return true
    end
  end
end

-- Lets these callers continue in their callflows.
function Agents.dismiss(callers)
  for _, caller in ipairs(callers) do
    Common.set(caller, "fipple_queue_over", "true")
    api:execute("uuid_recv_dtmf", caller .. " " .. LEAVE_KEY)
  end
end

-- The variable with a caller's waits: see node/layers/pbx/src/records/queue_visits.rs.
function Agents.waits_of(caller)
  return "fipple_waits_" .. caller:sub(-8)
end

-- The name and the number that agents see. A phone at another switch can put somebody else behind
-- its leg.
function Agents.caller_id(caller)
  local number, name = Common.script("fipple_link.lua").party_of(caller)
  if number ~= get(caller, "fipple_party_number") then
    return name ~= "" and name or number, number
  end
  -- A click-to-call's loopback knows only the number that it has dialed.
  local shown, phone = get(caller, "fipple_queue_caller_name"), Common.beyond_loopback(caller)
  local known = phone ~= caller and shown == number and get(phone, "fipple_party_name") or ""
  return known ~= "" and known or shown, get(caller, "fipple_queue_caller_number")
end

-- The UUID of the first leg of a caller's call.
function Agents.origin(caller)
  local origin = get(caller, "fipple_origin")
  return origin ~= "" and origin or caller
end

function Agents.priority(caller)
  return tonumber(get(caller, "fipple_queue_priority"):match("^%d%d?%d?$") or "") or 0
end

-- The digit with which a caller can ask for a callback, and their number; nil if they cannot.
function Agents.callback_offer(features, queue, caller)
  local settings = features.breakout[queue]
  local number = settings and get(caller, "fipple_queue_callback"):match("^%+%d+$")
  return number and settings[1], number
end

-- Stops what the dispatcher is playing to a caller.
function Agents.stop_announcement(caller)
  local files = get(caller, "fipple_queue_playing")
  if files ~= "" then
    api:execute("uuid_displace", caller .. " stop " .. files)
  end
end

-- An agent's present queue call, as `fipple_queue.lua call` has it; empty if there is none.
function Agents.call(agent)
  local leg = answered("select", agent)
  local call = leg ~= "" and get(leg, "fipple_queue_call") or ""
  return call ~= "" and table.concat({ leg, get(leg, "fipple_offer_queue"), call }, " ") or ""
end

-- `activity` is ringing, talking, wrap_up or resting; nil if the agent is free. `idle` is the tick
-- at which the last queue call ended, and `caller` whom the agent's phones ring for.
function Agents.state(agent)
  local words = Common.words(states("select", agent))
  local is_valid = Common.ms_since(words[2]) < (tonumber(words[3] or "") or 0)
  return {
    activity = is_valid and words[1] or nil, idle = tonumber(words[4] or "") or 0,
    faults = tonumber(words[5] or "") or 0, caller = is_valid and words[6] or nil,
  }
end

local function keep(agent, state, activity, for_ms)
  states("insert", agent, ("%s %.0f %.0f %.0f %d %s"):format(activity, Common.tick() or 0, for_ms,
    state.idle, state.faults, activity == "ringing" and state.caller or ""))
end

-- Reserves an agent, and rings them in a thread of its own.
function Agents.offer(account, agent, queue, caller)
  agent.state.caller = caller
  keep(agent.id, agent.state, "ringing", (agent.rings + CONFIRM_SECONDS) * 1000 + GRACE_MS)
  api:execute("luarun", table.concat({
    "fipple_agents.lua offer", account, agent.id, queue.name, caller, agent.rings, agent.rests,
    queue.misses, table.concat(agent.logins, " "),
  }, " "))
end

-- Stops the phones that ring for a caller.
function Agents.cancel(caller, cause)
  api:execute("hupall", cause .. " fipple_offer " .. caller)
end

if argv[0] ~= "fipple_agents.lua" then
  return Agents
end

local function ask(login, name)
  local value = api:execute("user_data", login .. " var " .. name)
  return value:sub(1, 4) ~= "-ERR" and value ~= "" and value or nil
end

-- The legs that ring these phones, as a node would write them. After a fault, a forwarded call
-- tries the next gateway.
local function legs_of(features, logins, rings, faults)
  local may_forward = (Common.now() or 0) < (tonumber(features.permits[1] or "") or 0)
  local legs, seen = {}, {}
  local function add(leg, own)
    if leg:find("]sofia/gateway/", 1, true) then
      leg = may_forward and leg:gsub("%]", ",codec_string=^^:" .. Common.g711() .. "]") or own
    end
    local target = leg:match("[^%]]*$")
    if not seen[target] then
      seen[target], legs[#legs + 1] = true, leg:gsub("leg_timeout=%d+", "leg_timeout=" .. rings)
    end
  end
  for _, login in ipairs(logins) do
    local words, own = features.phone[login] or {}, "[leg_timeout=0]user/" .. login
    for index = 4, #words do
      local gateways = Common.words((words[index]:gsub("|", " ")))
      add(Common.unescape(gateways[faults % #gateways + 1]), own)
    end
    if not words[4] then
      add(own)
    end
  end
  return table.concat(legs, ",")
end

-- The variable that records the conversation, if the agent's calls are recorded.
local function recording(account, login)
  local settings = ask(login, "fipple_call_recording")
  local folder = api:execute("global_getvar", "recordings_dir") .. "/fipple/" .. account
  return settings and ("execute_on_pre_bridge_fipple=lua fipple_record.lua %s/recordings/%s-1 %s")
    :format(folder, api:execute("create_uuid"), settings)
end

-- A caller or a callback that waits, with `origin`, `label`, `name` and `number`; nil if it has
-- left.
local function waiting(account, features, caller)
  if get(caller, "fifo_status") ~= "WAITING" then
    return Common.script("fipple_breakout.lua").find(account, features, caller)
  end
  local name, number = Agents.caller_id(caller)
  return {
    origin = Agents.origin(caller), label = get(caller, "fipple_queue_label"), name = name,
    number = number, codec = get(caller, "read_codec"),
  }
end

-- Returns the leg that has answered, or nil and the cause.
local function ring(account, features, text, queue, caller, agent, rings, login)
  local recorder = recording(account, login)
  -- Looking up the phone takes seconds while a node is away, and the caller may have left.
  local party = waiting(account, features, caller)
  if not party then
    return nil, "ORIGINATOR_CANCEL"
  end
  local common = {
    "ignore_early_media=true,outbound_redirect_fatal=true,force_transfer_context=fipple_phones",
    "originate_timeout=" .. rings + CONFIRM_SECONDS, "fipple_account=" .. account,
    "fipple_origin=" .. party.origin, "fipple_offer=" .. caller,
    "media_mix_inbound_outbound_codecs=true",
    "originator_codec=" .. (party.codec or Common.g711():match("%u+")),
    "fifo_bridge_uuid=" .. caller, "fipple_offer_queue=" .. queue, recorder,
  }
  -- The caller's own variables must stay as they are.
  local variables =
    { fipple_account = account, destination_number = get(caller, "destination_number") }
  local stand_in = {
    getVariable = function(_, key) return variables[key] end,
    setVariable = function(_, key, value) variables[key] = value end,
    get_uuid = function() return caller end,
    ready = function() return waiting(account, features, caller) ~= nil end,
  }
  local name = Common.script("fipple_inert.lua").name(party.label, party.name)
  local shown = { name = name, number = party.number }
  local legs = Common.script("fipple_legs.lua").of(stand_in, shown)
  local dial_string = legs:begin("{" .. table.concat(common, ",") .. "}" .. text, "")
  -- `begin` looks up every phone, and may wait for credit. Nothing slow may follow this check.
  local reply = not stand_in.ready() and "-ERR ORIGINATOR_CANCEL"
    or api:execute("originate", ("'%s' '&lua(fipple_agents.lua take %s %s %s)'")
      :format(dial_string:gsub("[\\']", "\\%0"), queue, caller, agent))
  local leg = reply:match("^%+OK (%S+)")
  if leg then
    return leg
  end
  local cause = reply:match("^%-ERR ([%u_]+)") or "NO_ROUTE_DESTINATION"
  variables.originate_disposition, variables.originate_causes = cause, ";" .. cause
  legs:note_refused_offers()
  legs:finish()
  return nil, cause
end

local function log_out(account, features, agent, login)
  local phone = ("{fipple_account=%s}user/%s"):format(account, login)
  for queue, members in api:execute("fifo", "list"):gmatch('<fifo name="([^"]+)"(.-)</fifo>') do
    local settings = features.queue[queue] or {}
    local is_permanent = settings[#settings] == "0"
    -- mod_fifo lists all agents in a queue of its own, too.
    if queue ~= "manual_calls" and not is_permanent and members:find(phone, 1, true) then
      Agents.leave(queue, phone)
      logged_out("insert", Common.to_hex(queue .. "/" .. login), account .. " " .. agent)
      freeswitch.consoleLog("NOTICE", "fipple: " .. login
        .. " does not answer, and is logged out of the queue " .. queue .. "\n")
      local left, callers = Agents.list(queue)
      if not (left[1] or Agents.are_expected(queue, features)
        or Common.hash("select", "fipplequeue", queue):find("^always")) then
        Agents.dismiss(callers)
      end
    end
  end
end

-- Returns how many callers in a row a phone has missed, however often it has rung for each.
local function count_miss(login, caller)
  local missed, mark = misses("select", login), "+" .. Common.to_hex(caller:sub(-8))
  if not missed:find(mark, 1, true) then
    missed = missed .. mark
    misses("insert", login, missed)
  end
  return select(2, missed:gsub("%+", ""))
end

local function offer(account, agent, queue, caller, rings, rests, most)
  local logins, state = Common.words_from(9), Agents.state(agent)
  local features = Common.script("fipple_account.lua").read(account)
  local text = legs_of(features, logins, rings, state.faults)
  local leg, cause = ring(account, features, text, queue, caller, agent, tonumber(rings), logins[1])
  if leg then
    for _, login in ipairs(logins) do
      misses("delete", login)
    end
    -- A leg to another switch outlasts a transfer there, but fipple_presence.lua takes its lamp.
    local lamp = get(leg, "presence_id")
    -- Until `take` has the caller, the dispatcher would offer them to the next agent.
    for _ = 1, TAKE_MS / POLL_MS do
      if get(caller, "fifo_status") ~= "WAITING" or not Common.exists(leg) then
        break
      end
      freeswitch.msleep(POLL_MS)
    end
    repeat
      keep(agent, state, "talking", GRACE_MS)
      freeswitch.msleep(POLL_MS)
    until not Common.exists(leg) or lamp ~= "" and get(leg, "presence_id") == ""
    answered("delete_ifmatch", agent, leg)
    state.idle, state.faults = Common.tick() or 0, 0
    return keep(agent, state, "wrap_up", rests * 1000)
  elseif CANCELED[cause] then
    return keep(agent, state, "resting", 0)
  end
  local has_rung = UNANSWERED[cause] or DECLINED[cause]
  -- An outage between switches must not log anybody out.
  if most > 0 and (has_rung or cause == "USER_NOT_REGISTERED" and not features.sites[1]) then
    for _, login in ipairs(logins) do
      if count_miss(login, caller) >= most then
        log_out(account, features, agent, login)
      end
    end
  end
  local pause_ms = RETRY_MS
  if has_rung then
    pause_ms = rests * 1000 + (DECLINED[cause] and DECLINED_MS or RETRY_MS)
  elseif cause ~= IN_USE then
    state.faults = state.faults + 1
    -- A phone that refuses plain RTP gets SRTP in the next attempt.
    pause_ms = cause == "INCOMPATIBLE_DESTINATION" and RETRY_MS or UNREACHABLE_MS
  end
  keep(agent, state, "resting", pause_ms)
end

-- In mod_fifo's bridge, the agent's * hangs up on the caller, and 0 holds them.
local function pass_digits_through()
  session:setVariable("fifo_consumer_exit_key", "none")
  -- For 0 there is only a setting, which a switch that was upgraded while it ran has yet to read.
  if Common.hash("select/fipplefifo/read") == ""
    and api:execute("xml_locate", "configuration configuration name fifo.conf")
      :find("disable-dtmf-moh-key", 1, true)
    and Common.hash("insert_ifempty/fipplefifo/read/1"):sub(1, 3) == "+OK" then
    api:execute("fifo", "reparse")
  end
end

local function note_answer(queue, agent, origin, name, number)
  session:setVariable("fipple_offer_queue", queue)
  session:setVariable("fipple_queue_call",
    ("%s %s:%s"):format(origin, Common.to_hex(name), Common.to_hex(number)))
  answered("insert", agent, session:get_uuid())
end

local function call_back(account, id, agent)
  local Breakout = Common.script("fipple_breakout.lua")
  local features = Common.script("fipple_account.lua").read(account)
  local callback = Breakout.take(account, features, id)
  if not callback then
    return session:hangup("LOSE_RACE")
  end
  Agents.cancel(id, "LOSE_RACE")
  note_answer(callback.queue, agent, callback.origin, callback.name, callback.number)
  Breakout.dial(account, features, callback, agent)
end

local function take(queue, caller, agent)
  local account = Common.variable("fipple_account")
  session:setVariable("fipple_offer", "")
  if get(caller, "fifo_status") ~= "WAITING" then
    return call_back(account, caller, agent)
  elseif not Common.claim("fippletaken/" .. caller, 2) then
    return session:hangup("LOSE_RACE")
  end
  Agents.cancel(caller, "LOSE_RACE")
  Agents.stop_announcement(caller)
  note_answer(queue, agent, Agents.origin(caller), Agents.caller_id(caller))
  local number = get(caller, "fipple_queue_callback")
  if number ~= "" then
    -- They may have called again instead of waiting for their callback.
    api:execute("luarun", ("fipple_breakout.lua reached %s %s %s"):format(account, queue, number))
  end
  local waits = Agents.waits_of(caller)
  Common.set(caller, waits, ("%s:%.0f:answered:%s:%s")
    :format(get(caller, waits), Common.now_ms(), agent:gsub(":", ""), session:get_uuid()))
  session:setVariable("fipple_serves",
    ("%s %s %s %.0f"):format(queue, agent, caller, Common.now_ms()))
  session:setVariable("fifo_bridge_uuid", caller)
  session:setVariable("fifo_bridge_uuid_required", "true")
  pass_digits_through()
  session:execute("fifo", queue .. " out nowait")
end

local function guard(address)
  -- Only the queue's switch can let somebody pick this call up.
  session:setVariable("fipple_offered", "true")
  if Common.script("fipple_presence.lua").here()[address] then
    session:setVariable("process_cdr", "false")
    session:hangup(IN_USE)
  end
end

if argv[1] == "offer" then
  offer(argv[2], argv[3], argv[4], argv[5], argv[6], argv[7], tonumber(argv[8]))
elseif argv[1] == "take" then
  take(argv[2], argv[3], argv[4])
elseif argv[1] == "guard" then
  guard(argv[2] or "")
end
