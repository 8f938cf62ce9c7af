-- Lets callers wait for agents, in the queues of mod_fifo.
--
--   Application: lua fipple_queue.lua wait <queue> <seconds> <most> any|agent|always <music>
--                [<realm> [<misses>]]
--          The caller waits, and hears his position every so many seconds (0: never) and the music
--          ("-": the switch's own). He does not if <most> callers (0: no limit) wait already, or,
--          with `agent`, if none has logged in. Meanwhile, the phones of this realm that watch
--          queue+<queue> show a lamp. An agent who does not answer so many times in a row (0: no
--          limit) is logged out. If he was the last one, the callers leave the queue, except with
--          `always`.
--   Application: lua fipple_queue.lua join|leave <dial string> <queue>:<rings>:<rests>...
--          From now on, or no longer, the queues call this phone. It rings for so many seconds, and
--          rests for so many after a call.
--   API: lua fipple_queue.lua ring <queue> <dial string>
--          Writes whom mod_fifo calls for this agent at this moment.
--   API: lua fipple_queue.lua tell <uuid> <seconds>
--          Tells a caller his position, and again after so many seconds.
--   API: lua fipple_queue.lua light <queue> <realm>
--          Shows the lamp while callers wait.
--   API: lua fipple_queue.lua version

local VERSION = "fipple_queue 1"

-- How late a lamp may be, in seconds.
local LAMP_SECONDS = 2

local api = freeswitch.API()
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local hash = Common.realm("fipplequeue")

-- A switch without a limit of its own has Kazoo's.
local MISSES = 3

-- No telephone has this key. It takes callers out of the queue.
local LEAVE_KEY = "D"

-- What a caller has whom nobody will serve.
local IS_OVER = "fipple_queue_over"

-- <name>:<busy agents>:<callers>:<agents>:…
local function count(queue)
  local answer = api:execute("fifo", "count " .. queue)
  if answer:sub(1, 4) == "none" then
    -- After a restart, mod_fifo looks up who has logged in when somebody uses the queue.
    api:execute("fifo_member", "del " .. queue .. " nobody")
    answer = api:execute("fifo", "count " .. queue)
  end
  local _, callers, agents = answer:match(":(%d+):(%d+):(%d+)")
  return tonumber(callers or 0), tonumber(agents or 0)
end

-- Lets everybody who waits continue in the callflow.
local function close(queue)
  for caller in api:execute("fifo", "list " .. queue):gmatch('<caller uuid="([^"]+)"') do
    api:execute("uuid_setvar", caller .. " " .. IS_OVER .. " true")
    api:execute("uuid_recv_dtmf", caller .. " " .. LEAVE_KEY)
  end
end

-- mod_fifo has lamps too, but only for phones whose realm is the switch's own domain.
local function light(queue, realm)
  local callers, agents = count(queue)
  local is_on = callers > 0
  if is_on and agents == 0 and hash("select", queue):match("^agent") then
    close(queue)
  end
  local event = freeswitch.Event("PRESENCE_IN")
  event:addHeader("proto", "queue")
  event:addHeader("login", queue)
  event:addHeader("from", queue .. "@" .. realm)
  event:addHeader("event_type", "presence")
  event:addHeader("alt_event_type", "dialog")
  -- Without a name for the call, phones get no state.
  event:addHeader("unique-id", queue)
  event:addHeader("channel-state", is_on and "CS_ROUTING" or "CS_HANGUP")
  event:addHeader("answer-state", is_on and "confirmed" or "terminated")
  event:addHeader("presence-call-direction", "inbound")
  event:fire()
  local timer = "fipple-lamp-" .. queue
  api:execute("sched_del", timer)
  if is_on then
    local command = table.concat({ "lua fipple_queue.lua light", queue, realm }, " ")
    api:execute("sched_api", "+" .. LAMP_SECONDS .. " " .. timer .. " " .. command)
  end
end

local function tell_later(uuid, seconds)
  local command = "lua fipple_queue.lua tell " .. uuid .. " " .. seconds
  api:execute("sched_api", "+" .. seconds .. " fipple-queue-" .. uuid .. " " .. command)
end

local function wait(queue, seconds, most, needs, music, realm, misses)
  local callers, agents = count(queue)
  local is_full = tonumber(most) > 0 and callers >= tonumber(most)
  if is_full or needs == "agent" and agents == 0 then
    return
  end
  if music == "-" then
    music = session:getVariable("hold_music") or "local_stream://moh"
  end
  if seconds ~= "0" then
    tell_later(session:getVariable("uuid"), seconds)
  end
  if realm then
    -- When the caller is in the queue.
    local command = table.concat({ "lua fipple_queue.lua light", queue, realm }, " ")
    api:execute("sched_api", "+1 none " .. command)
  end
  hash("insert", queue, needs .. " " .. (misses or MISSES))
  session:setVariable(IS_OVER, "")
  Common.follow_party(session:get_uuid())
  session:setVariable("fifo_caller_exit_key", LEAVE_KEY)
  -- A transfer of the agent needs the same variables as a transfer of the caller.
  session:setVariable("fifo_export", "force_transfer_context,execute_on_blind_transfer_fipple")
  session:execute("fifo", queue .. " in undef " .. music)
  -- A caller whose music is missing leaves the queue at once.
  local has_left = session:ready() and session:getVariable("fifo_status") == "ABORTED"
  if has_left and session:getVariable(IS_OVER) ~= "true" then
    session:execute("fifo", queue .. " in undef silence")
  end
end

local function tell(uuid, seconds)
  local function variable(name)
    return api:execute("uuid_getvar", uuid .. " " .. name)
  end
  local position = variable("fifo_position"):match("^%d+$")
  if position and variable("fifo_status") == "WAITING" then
    local digits = position:gsub("%d", "!digits/%0.wav")
    api:execute("uuid_displace", uuid .. " start file_string://ivr/ivr-you_are_number.wav" .. digits
      .. "!ivr/ivr-in_line.wav 0 mux")
    tell_later(uuid, seconds)
  end
end

-- The name by which mod_fifo knows an agent: by default, it is the hash of the dial string. So
-- agents can leave who joined before an update.
local function agent_of(phone)
  return api:execute("md5", phone):match("^%x+$")
end

local function change(verb, phone)
  for index = 3, #argv do
    local queue, rings, rests = argv[index]:match("^(.+):(%d+):(%d+)$")
    -- The phone may be there with other times.
    api:execute("fifo_member", "del " .. queue .. " " .. phone)
    if verb == "join" then
      -- mod_fifo runs this whenever it calls the agent.
      local dial = "'{fifo_outbound_uuid=" .. (agent_of(phone) or "")
        .. "}${lua(fipple_queue.lua ring " .. queue .. " " .. phone .. ")}'"
      api:execute("fifo_member", table.concat({ "add", queue, dial, 1, rings, rests }, " "))
      hash("delete", agent_of(phone) or "")
    end
  end
end

local function log_out(phone)
  for queue, members in api:execute("fifo", "list"):gmatch('<fifo name="([^"]+)"(.-)</fifo>') do
    -- mod_fifo lists all agents in a queue of its own, too.
    if queue ~= "manual_calls" and members:find(phone, 1, true) then
      api:execute("fifo_member", "del " .. queue .. " " .. phone)
      freeswitch.consoleLog("NOTICE", "fipple: " .. phone:match("[^/]*$")
        .. " does not answer, and is logged out of the queue " .. queue .. "\n")
      local _, agents = count(queue)
      if agents == 0 and not hash("select", queue):match("^always") then
        close(queue)
      end
    end
  end
end

-- How many calls in a row an agent has missed. mod_fifo counts failed attempts, but includes those
-- that never rang because the agent was busy. The count restarts when the agent answers.
local function missed(queue, phone, is_busy)
  local agent, failed = agent_of(phone), 0
  local members = api:execute("fifo", "list " .. queue)
  for attributes, text in members:gmatch("<member ([^>]*)>([^<]*)<") do
    if text:find(phone, 1, true) then
      failed = tonumber(attributes:match('outbound%-fail%-count="(%d+)"')) or 0
    end
  end
  local times, before, rang = hash("select", agent):match("^(%d+) (%d+) (%d)$")
  times, before = tonumber(times) or 0, tonumber(before) or 0
  if failed < before then
    times = 0
  elseif failed > before and rang == "1" then
    times = times + 1
  end
  hash("insert", agent, times .. " " .. failed .. " " .. (is_busy and 0 or 1))
  return times
end

local function ask(phone, variable)
  local value = api:execute("user_data", phone .. " var " .. variable)
  return value:sub(1, 4) ~= "-ERR" and value ~= "" and value or nil
end

local function talks(lamp)
  for name in api:execute("show", "channels as json"):gmatch('"presence_id":"([^"]*)"') do
    if name == lamp then
      return true
    end
  end
  return false
end

-- What records the conversation, if the agent records his calls.
local function recording(account, phone)
  local settings = ask(phone, "fipple_call_recording")
  if settings then
    local path = api:execute("global_getvar", "recordings_dir") .. "/fipple/" .. account
      .. "/recordings/" .. api:execute("create_uuid") .. "-1"
    return ",execute_on_pre_bridge_fipple=lua fipple_record.lua " .. path .. " " .. settings
  end
  return ""
end

local function ring(queue, phone)
  local account, target = phone:match("^{fipple_account=([^,}]*)}user/(.+)$")
  local is_busy = talks(ask(target, "presence_id") or target)
  local times = missed(queue, phone, is_busy)
  local most = tonumber(hash("select", queue):match(" (%d+)$")) or MISSES
  if most > 0 and times >= most then
    log_out(phone)
    is_busy = true
  end
  if is_busy then
    -- mod_fifo joins legs in another way if one is not a user/.
    return "{fipple_agent=user/" .. target .. "}error/USER_BUSY"
  end
  return "{fipple_account=" .. account .. ",fipple_device=" .. (ask(target, "fipple_device") or "")
    .. ",outbound_redirect_fatal=true" .. recording(account, target) .. "}user/" .. target
end

local command = argv[1]
if command == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif command == "wait" then
  wait(argv[2], argv[3], argv[4], argv[5], argv[6], argv[7], argv[8])
elseif command == "ring" then
  stream:write(ring(argv[2], argv[3]))
elseif command == "light" then
  light(argv[2], argv[3])
elseif command == "tell" then
  tell(argv[2], argv[3])
else
  change(command, argv[2])
end
