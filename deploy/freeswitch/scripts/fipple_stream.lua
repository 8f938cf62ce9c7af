-- Connects a call with a program, through one of the nodes that carry sound. When that node dies,
-- the switch notices that no sound comes, and calls the next one. No node that controls the call
-- takes part.
--
--   Application: lua fipple_stream.lua talk <ticket> [<music>]
--          The caller talks to the program. Afterwards, originate_disposition is SUCCESS or the
--          cause of the failure. If the program hands the caller over, fipple_digits names its
--          choice, and fipple_handover has the music and the ticket of the summary, or "-".
--   Application: lua fipple_stream.lua last <ticket>
--          The same, but the call ends afterwards.
--   Application: lua fipple_stream.lua summary <ticket>
--          Runs on the leg of the person who answers after a hand-over: see fipple_legs.lua.
--   Application: lua fipple_stream.lua listen <ticket> <name> inbound|outbound|both
--   API: lua fipple_stream.lua listen <ticket> <name> inbound|outbound|both <uuid>
--          From now on, the program hears the call. Nothing happens if the call has a listener of
--          this name. Answers +OK, +OK repeated, or -ERR with the reason.
--   API: lua fipple_stream.lua version
--
-- The ticket is sealed, and tells the node everything. The key fipple_audio/nodes in the switch's
-- hash has the addresses of the nodes: "<those in the switch's zone>;<the others> <roster>", each
-- with commas. The roster also has nodes that are down, as <ID>@<address>. It may be missing.

local VERSION = "fipple_stream 1"

-- A node sends sound every 20 ms. With 300 ms, a busy machine causes no false alarm.
local SILENCE_MS = 300

-- How often a stream may lose its node.
local LOSSES_MAX = 20

-- For how many rounds a stream that has had a node waits for one, and the pause after each. That is
-- long enough for the only node to restart.
local ROUNDS_MAX, ROUND_PAUSE_MS = 20, 250

-- The longest summary, in seconds. The caller waits meanwhile.
local SUMMARY_SECONDS = 60

-- Each listener costs the switch two legs.
local LISTENERS_MAX = 4

-- What a node says when the program has closed, and when it cannot be reached.
local CLOSED, UNREACHABLE = "NORMAL_CLEARING", "NETWORK_OUT_OF_ORDER"

-- What the switch says when a summary takes too long, and when the stream goes on at another node.
local TOO_LONG, MOVES = "ALLOTTED_TIMEOUT", "MEDIA_TIMEOUT"

-- How often a listener's thread looks at its call and its leg.
local LOOK_MS = 100

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local of_call = Common.variable_or_error
local command, ticket = argv[1], argv[2]

-- A random number that is the same each time.
local function rank_of(node)
  local rank = 0
  for byte in (node .. ticket:sub(-16)):gmatch(".") do
    rank = (rank * rank % 65521 + rank * 31 + byte:byte()) % 65521
  end
  return rank
end

-- The best node that has not failed in this round. Those that the stream has lost come last.
local function best_of(lists, failed, lost)
  local best, best_rank
  for distance, nodes in ipairs(lists) do
    for node in nodes:gmatch("[^,]+") do
      local rank = ((lost[node] or 0) * 2 + distance) * 65536 + rank_of(node)
      if not failed[node] and (not best or rank < best_rank) then
        best, best_rank = node, rank
      end
    end
  end
  return best
end

-- The switch may still reach a node that the attached node cannot. Trying a dead one costs up to
-- two seconds, so nodes that are down get one try, after all others.
local function choose(failed, lost, is_first_round)
  local list = api:execute("hash", "select/fipple_audio/nodes")
  local near, far, roster = list:gsub("%x+@", ""):match("^(%S*);(%S*) ?(%S*)")
  return best_of({ near, far }, failed, lost)
    or is_first_round and best_of({ roster }, failed, lost)
end

-- FreeSWITCH counts whole seconds of its clock, so a timeout of 2 is between one and two.
local function dial_string(user, node, attempt, variables)
  return ("{media_timeout=%d,originate_timeout=2,absolute_codec_string=PCMU,rtp_secure_media=false,"
    .. "sip_h_X-fipple-ticket=%s,sip_h_X-fipple-attempt=%d%s}sofia/external/sip:%s@%s")
    :format(SILENCE_MS, ticket, attempt, variables, user, node)
end

-- Calls one node after the other while `goes_on`. `call` returns how a leg has ended, or nil if the
-- node did not answer. Returns the cause of the failure, if there is one.
local function carry(call, goes_on, pause)
  local failed, lost, attempt, losses, rounds, was_unreachable = {}, {}, 0, 0, 0, false
  while goes_on() and losses < LOSSES_MAX do
    local node = choose(failed, lost, rounds == 0)
    if node then
      attempt, failed[node] = attempt + 1, true
      local cause = call(node, attempt)
      if cause == CLOSED or cause == TOO_LONG then
        return nil
      elseif cause == UNREACHABLE and was_unreachable then
        return cause
      elseif cause then
        was_unreachable, failed, rounds = cause == UNREACHABLE, { [node] = true }, 0
        losses = losses + 1
        lost[node] = losses
      end
    elseif was_unreachable then
      return UNREACHABLE
    elseif losses > 0 and rounds < ROUNDS_MAX then
      failed, rounds = {}, rounds + 1
      pause(ROUND_PAUSE_MS)
    else
      break
    end
  end
  if goes_on() then
    freeswitch.consoleLog("WARNING", "fipple: no node carries a stream. Set `streams` in the "
      .. "fipple.toml of nodes that this switch can reach\n")
    return "NO_ROUTE_DESTINATION"
  end
end

-- Returns a variable, and removes it.
local function take(name)
  local value = session:getVariable(name) or ""
  session:setVariable(name, "")
  return value
end

local function is_ready()
  return session:ready()
end

local function sleep(ms)
  session:sleep(ms)
end

-- What other steps have set for their own legs. A click-to-call's loopback must stay in the call,
-- because this script runs on it. The handoff comes in custom headers of the BYE.
local WHILE_TALKING = {
  "continue_on_fail", "true", "hangup_after_bridge", "false", "fail_on_single_reject", "",
  "execute_on_pre_bridge_fipple", "", "temp_hold_music", "silence", "loopback_bowout", "false",
  "sip_copy_custom_headers", "",
}

local function talk(music)
  session:execute("answer")
  take("fipple_handover")
  local before = {}
  for index = 1, #WHILE_TALKING, 2 do
    before[index] = take(WHILE_TALKING[index])
    session:setVariable(WHILE_TALKING[index], WHILE_TALKING[index + 1])
  end
  local failure = carry(function(node, attempt)
    take("last_bridge_hangup_cause")
    session:execute("bridge", dial_string("agent", node, attempt, ""))
    local cause = take("last_bridge_hangup_cause")
    return session:getVariable("originate_disposition") == "SUCCESS" and cause or nil
  end, is_ready, sleep)
  for index = 1, #WHILE_TALKING, 2 do
    session:setVariable(WHILE_TALKING[index], before[index])
  end
  -- Otherwise the switch would send these on to the caller.
  local choice, summary = take("sip_bye_h_X-fipple-to"), take("sip_bye_h_X-fipple-summary")
  if choice ~= "" then
    session:setVariable("fipple_digits", choice)
    session:setVariable("fipple_handover", music .. " " .. (summary ~= "" and summary or "-"))
  end
  session:setVariable("originate_disposition", failure or "SUCCESS")
  return failure
end

-- A leg to a node that belongs to no call, and runs an application. Nil if the node does not
-- answer.
local function leg_to(user, node, attempt, variables, application)
  variables = ",process_cdr=false" .. variables
  local leg = freeswitch.Session(dial_string(user, node, attempt, variables))
  if leg:ready() then
    leg:transfer(application, "inline")
    return leg
  end
end

-- Waits until such a leg has ended, and returns the cause.
local function end_of(leg, pause_ms)
  while not leg:getVariable("hangup_cause") do
    freeswitch.msleep(pause_ms)
  end
  local cause = leg:getVariable("hangup_cause")
  leg:destroy()
  return cause
end

-- The same at once. The leg may have ended for another cause.
local function finish(leg, cause)
  leg:hangup(cause)
  return end_of(leg, 1)
end

-- What `eavesdrop` needs to hear one side only.
local SIDES = { inbound = "eavesdrop_bridge_aleg", outbound = "eavesdrop_bridge_bleg" }

-- The caller's `bridge` would give up on a person who is bridged, so he only listens to the leg.
local function play_summary()
  local variables = (",sip_h_X-fipple-person=%s,execute_on_answer_fipple=sched_hangup +%d %s")
    :format(api:execute("create_uuid"), SUMMARY_SECONDS, TOO_LONG)
  session:setVariable("eavesdrop_enable_dtmf", "false")
  session:setVariable(SIDES.inbound, "true")
  carry(function(node, attempt)
    local leg = leg_to("agent", node, attempt, variables, "playback:silence_stream://-1")
    if leg then
      session:execute("eavesdrop", leg:get_uuid())
      return finish(leg, CLOSED)
    end
  end, is_ready, sleep)
end

local function listen(name, tracks, uuid)
  local listeners = of_call(uuid, "fipple_listeners")
  if listeners:sub(1, 4) == "-ERR" then
    return listeners
  elseif listeners:find(name, 1, true) then
    return "+OK repeated"
  elseif select(2, listeners:gsub("%.", "")) >= LISTENERS_MAX then
    return "-ERR the call has " .. LISTENERS_MAX .. " listeners already"
  end
  api:execute("uuid_setvar", uuid .. " fipple_listeners " .. listeners .. name .. ".")
  api:execute("luarun", table.concat({ "fipple_stream.lua hear", ticket, name, tracks, uuid }, " "))
  return "+OK"
end

-- Runs in a thread of its own, with one leg for each track.
local function hear(name, tracks, uuid)
  local function goes_on()
    return Common.exists(uuid)
  end
  while goes_on() and api:execute("eval", "uuid:" .. uuid .. " ${Answer-State}") ~= "answered" do
    freeswitch.msleep(LOOK_MS)
  end
  carry(function(node, attempt)
    local function leg_for(track)
      local variables = ",eavesdrop_enable_dtmf=false," .. SIDES[track] .. "=true"
      return leg_to(track, node, attempt, variables, "eavesdrop:" .. uuid)
    end
    local first = leg_for(tracks == "both" and "inbound" or tracks)
    local second = first and tracks == "both" and leg_for("outbound")
    if second == nil then
      return first and finish(first, MOVES)
    end
    local cause = end_of(first, LOOK_MS)
    if second then
      finish(second, cause == CLOSED and CLOSED or MOVES)
    end
    return cause
  end, goes_on, freeswitch.msleep)
  local others = of_call(uuid, "fipple_listeners"):gsub(name .. "%.", "")
  api:execute("uuid_setvar", uuid .. " fipple_listeners " .. others)
end

if command == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif command == "talk" then
  talk(argv[3] or "-")
elseif command == "last" then
  local failure = talk("-")
  if session:ready() then
    session:hangup(failure or CLOSED)
  end
elseif command == "summary" then
  play_summary()
elseif command == "listen" and session then
  listen(argv[3], argv[4], session:get_uuid())
elseif command == "listen" then
  stream:write(listen(argv[3], argv[4], argv[5]) .. "\n")
elseif command == "hear" then
  hear(argv[3], argv[4], argv[5])
end
