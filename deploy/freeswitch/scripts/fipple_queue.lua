-- Lets callers wait for agents. mod_fifo holds the callers and plays their music, and
-- fipple_dispatcher.lua rings the agents.
--
--   Application: lua fipple_queue.lua wait <queue> <seconds> <most> any|agent|always <music>
--                [<realm> [<misses>]]
--          The caller waits, at the account's home switch if that can be reached. They hear their
--          position every so many seconds (0: never) and the music ("-": the switch's own). They do
--          not wait if <most> callers (0: no limit) do already, or, with `agent`, if none has
--          logged in. The phones of this realm that watch queue+<queue> show a lamp. An agent who
--          misses so many callers in a row (0: no limit) is logged out. If that was the last one,
--          and none is paused, the callers leave the queue, except with `always`.
--          fipple_queue_priority has the caller's priority, and fipple_queue_callback their number
--          if they may ask for a callback.
--   Application: lua fipple_queue.lua enter <queue>
--          The same without a node, with the settings in the account's file.
--   Application or API: lua fipple_queue.lua join|leave <dial string> <queue>:<rings>:<rests>...
--          From now on, or no longer, the queues call this phone. It rings for so many seconds, and
--          rests for so many after a call.
--   API: lua fipple_queue.lua agents <account>
--          Answers +OK, then "<agent> ringing|talking|wrap_up" for each who is not free.
--   API: lua fipple_queue.lua callers <queue>
--          Answers +OK, then "<uuid> <seconds waited> <name in hex>:<number in hex>" for each.
--          "priority <uuid> <priority>" follows for each that has one, and for each callback
--          "callback <uuid> <seconds waited> <name in hex>:<number in hex> <attempts>".
--   API: lua fipple_queue.lua call <agent>
--          Answers +OK, and during a queue call "<agent's leg> <queue> <call> <name>:<number>",
--          the last two in hex.
--   API: lua fipple_queue.lua find <uuid>
--          Answers the queue to which this call's number leads, or -ERR.
--   API: lua fipple_queue.lua ring <queue> <dial string>
--          mod_fifo runs this for an agent who logged in before an upgrade.
--   API: lua fipple_queue.lua version

local VERSION = "fipple_queue 1"

-- Each event of the channel carries its waits. A callflow that loops must not add to them forever.
local WAITS_MAX_BYTES = 2000

-- With fewer digits, the end of a number could be that of another one.
local NATIONAL_DIGITS_MIN = 8

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Agents, Home = Common.script("fipple_agents.lua"), Common.script("fipple_home.lua")
local Features, variable = Common.script("fipple_features.lua"), Common.variable
local unpack = table.unpack or unpack -- luacheck: compat

local function dispatch(account, queue, settings)
  Common.hash("insert", "fipplequeue", queue, ("%s %.0f"):format(settings, Common.tick()))
  api:execute("luarun", "fipple_dispatcher.lua " .. account)
end

-- Keeps what agents see of the caller.
local function note_caller()
  local withheld = Common.script("fipple_privacy.lua")(session)
  for _, part in ipairs({ "name", "number" }) do
    local name = "fipple_queue_caller_" .. part
    local chosen = session:getVariable(name) or variable("caller_id_" .. part)
    session:setVariable(name, withheld[part] or chosen)
  end
end

-- Returns whether the caller has waited elsewhere. A queue stays here while it has agents whose
-- logins no node has passed on to the other switches.
local function wait_at_home(account, features, queue, entered)
  if not (features.homes[1] and features.queue[queue]) then
    return false
  end
  for _, member in ipairs((Agents.list(queue))) do
    if not features.login[queue .. "/" .. member.login] then
      return false
    end
  end
  -- The CDR of the leg there has the wait.
  local entry = variable("fipple_queue")
  session:setVariable("fipple_queue", "")
  local is_over = Home.connect(account, features, features.homes, "queue", function()
    return {
      queue, ("%.0f"):format(Common.ms_since(entered)), variable("fipple_queue_label"),
      variable("fipple_queue_caller_name"), variable("fipple_queue_caller_number"),
      variable("fipple_queue_priority"), variable("fipple_queue_callback"),
    }
  end)
  session:setVariable("fipple_queue", is_over and "" or entry)
  return is_over
end

-- Returns whether the caller has pressed the digit for a callback.
local function hold(queue, music, digit)
  session:setVariable("fipple_queue_over", "")
  session:setVariable("fifo_caller_exit_key", Agents.LEAVE_KEY .. (digit or ""))
  Common.follow_party(session:get_uuid())
  session:execute("fifo", queue .. " in undef " .. music)
  Agents.stop_announcement(session:get_uuid())
  -- mod_fifo leaves the digit that was pressed there.
  if variable("fifo_caller_exit_key") == digit then
    return true
  end
  -- A caller whose music is missing leaves the queue at once.
  local has_left = session:ready() and variable("fifo_status") == "ABORTED"
  return has_left and variable("fipple_queue_over") ~= "true" and music ~= "silence"
    and hold(queue, "silence", digit)
end

local function say(features, prompt)
  if session:ready() then
    session:execute("playback", Common.script("fipple_prompts.lua").of(features, prompt))
  end
end

-- Returns whether it is stored.
local function add_callback(account, queue, number, entered_ms)
  local uuid = session:get_uuid()
  return Common.script("fipple_breakout.lua").add(account, {
    id = uuid, origin = Agents.origin(uuid), queue = queue, number = number,
    name = Agents.caller_id(uuid), label = variable("fipple_queue_label"),
    priority = Agents.priority(uuid), entered_ms = entered_ms,
  })
end

-- How a wait has ended that no agent has ended; nil if the caller has hung up.
local function outcome()
  if Common.exists(session:get_uuid()) then
    return "left"
  end
  local reason = variable("sip_reason")
  local has_moved = variable("fipple_lost") ~= "" or reason:find("MEDIA_TIMEOUT")
    or reason:find("ATTENDED_TRANSFER")
  return variable("fipple_hosted") ~= "" and has_moved and "moved" or nil
end

local function wait(queue, seconds, most, needs, music, realm, misses)
  local account, features = Home.account()
  local waited_ms = tonumber(variable("fipple_queue_waited_ms")) or 0
  local entered, entered_ms = Common.tick() - waited_ms, Common.now_ms() - waited_ms
  session:setVariable("fipple_queue_waited_ms", "")
  note_caller()
  Features.restore_logins(account, features)
  if wait_at_home(account, features, queue, entered) then
    return
  end
  local longest = tonumber(variable("fifo_orbit_exten"):match("^_continue_:(%d+)$") or "")
  local function stay(digit)
    if longest then
      local left = longest - math.floor(Common.ms_since(entered) / 1000)
      session:setVariable("fifo_orbit_exten", ("_continue_:%d"):format(math.max(1, left)))
    end
    dispatch(account, queue, table.concat({ needs, misses or 0, realm or "-" }, " "))
    local usual = session:getVariable("hold_music") or "local_stream://moh"
    return hold(queue, music ~= "-" and music or usual, digit)
  end
  local notes = Agents.waits_of(session:get_uuid())
  local earlier = #variable(notes) < WAITS_MAX_BYTES and session:getVariable(notes)
  local noted = ("%s%s:%.0f")
    :format(earlier and earlier .. " " or "", queue:sub(#account + 2), entered_ms)
  session:setVariable(notes, noted)
  local members, callers = Agents.list(queue)
  local is_full = tonumber(most) > 0
    and #callers + #Common.script("fipple_breakout.lua").list(account, queue) >= tonumber(most)
  if not (is_full or needs == "agent" and not members[1]) then
    session:setVariable("fipple_queue_tick", ("%.0f"):format(entered))
    session:setVariable("fipple_queue_interval", seconds)
    local digit, number = Agents.callback_offer(features, queue, session:get_uuid())
    if digit then
      -- A digit too many in the menu before must not end the call.
      api:execute("uuid_flush_dtmf", session:get_uuid())
    end
    local has_asked = stay(digit)
    if has_asked and add_callback(account, queue, number, entered_ms) then
      session:setVariable(notes, ("%s:%.0f:callback"):format(noted, Common.now_ms()))
      api:execute("luarun", "fipple_dispatcher.lua " .. account)
      say(features, "breakout-registered")
      return session:hangup("NORMAL_CLEARING")
    elseif has_asked and session:ready() then
      session:setVariable("fipple_queue_callback", "")
      say(features, "queue-far_back")
      stay()
    end
  end
  local how = variable(notes) == noted and outcome()
  if how then
    session:setVariable(notes, ("%s:%.0f:%s"):format(noted, Common.now_ms() or entered_ms, how))
  end
end

local function enter(queue)
  local account, features = Home.account()
  local settings = features.queue[queue]
  if settings then
    local waited = math.floor((tonumber(variable("fipple_queue_waited_ms")) or 0) / 1000)
    session:setVariable("fifo_orbit_exten", "_continue_:" .. settings[5])
    local entry = ("%s:%.0f"):format(queue:sub(#account + 2), Common.now() - waited)
    session:setVariable("fipple_queue", entry)
    session:execute("answer")
    wait(queue, unpack(settings, 6))
  end
end

-- Carriers write numbers with or without a country code.
local function is_same_number(known, dialed)
  local digits = dialed:match("^%+?0*(%d+)$") or ""
  return known == dialed
    or known:find("^%+") and #digits >= NATIONAL_DIGITS_MIN and known:sub(-#digits) == digits
end

local function find(uuid)
  local own = Common.variable_of(uuid, "fipple_account")
  local dialed = Common.variable_of(uuid, "destination_number")
  for _, account in ipairs(own ~= "" and { own } or Features.accounts()) do
    for number, words in pairs(Features.read(account).number) do
      -- Until a node has looked, a carrier's call can be for any account's public number.
      if is_same_number(number, dialed) and (own ~= "" or number:find("^%+")) then
        Common.set(uuid, "fipple_account", account)
        return words[1]
      end
    end
  end
  return "-ERR no queue"
end

local function activities(account)
  local Presence, found = Common.script("fipple_presence.lua"), {}
  local here = Presence.here()
  for _, phone in pairs(Features.read(account).phone) do
    local agent, call = phone[1], here[phone[2]] or Presence.elsewhere(phone[2])
    local activity = Agents.state(agent).activity
    found[agent] = call == "confirmed" and "talking" or activity ~= "resting" and activity
      or found[agent] or call and "ringing"
  end
  local lines = { "+OK\n" }
  for agent, activity in pairs(found) do
    lines[#lines + 1] = activity and agent .. " " .. activity .. "\n" or nil
  end
  return table.concat(lines)
end

-- A queue's name begins with its account's ID, which can contain hyphens too.
local function callbacks_of(queue)
  local Breakout, found = Common.script("fipple_breakout.lua"), {}
  for place in queue:gmatch("()%-") do
    found = found[1] and found or Breakout.list(queue:sub(1, place - 1), queue)
  end
  return found
end

local function list_callers(queue)
  local lines, priorities = { "+OK\n" }, {}
  local function describe(uuid, priority, waited_ms, name, number)
    priorities[#priorities + 1] =
      priority > 0 and ("priority %s %d\n"):format(uuid, priority) or nil
    return ("%s %.0f %s:%s")
      :format(uuid, math.floor(waited_ms / 1000), Common.to_hex(name), Common.to_hex(number))
  end
  for _, caller in ipairs(select(2, Agents.list(queue))) do
    local entered = tonumber(Common.variable_of(caller, "fipple_queue_tick"))
    lines[#lines + 1] = entered and describe(caller, Agents.priority(caller),
      Common.ms_since(entered), Agents.caller_id(caller)) .. "\n"
  end
  for _, it in ipairs(callbacks_of(queue)) do
    local waited_ms = math.max(0, Common.now_ms() - it.entered_ms)
    lines[#lines + 1] = ("callback %s %d\n")
      :format(describe(it.id, it.priority, waited_ms, it.name, it.number), it.attempts)
  end
  return table.concat(lines) .. table.concat(priorities)
end

local command = argv[1]
if command == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif command == "wait" then
  wait(unpack(argv, 2))
elseif command == "enter" then
  enter(argv[2])
elseif command == "agents" then
  stream:write(activities(argv[2]))
elseif command == "callers" then
  stream:write(list_callers(argv[2]))
elseif command == "call" then
  stream:write("+OK " .. Agents.call(argv[2]) .. "\n")
elseif command == "find" then
  stream:write(find(argv[2]))
elseif command == "ring" then
  dispatch(argv[3]:match("fipple_account=([^,}]*)"), argv[2], "any 0 -")
  stream:write("error/USER_BUSY")
elseif command == "join" or command == "leave" then
  for index = 3, #argv do
    local queue, rings, rests = argv[index]:match("^(.+):(%d+):(%d+)$")
    Agents[command](queue, argv[2], rings, rests)
  end
end
