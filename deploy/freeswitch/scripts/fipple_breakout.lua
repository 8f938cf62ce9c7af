-- The callbacks that queues have promised. fipple_dispatcher.lua offers each to the agents like a
-- caller who waits, and the agent who answers is connected to its number.
--
--   API: lua fipple_breakout.lua numbers <account>
--          Answers +OK and the numbers that wait. A node puts its verdict on each into the
--          account's file, and nothing is dialed without that.
--   API: lua fipple_breakout.lua reached <account> <queue> <number>
--          An agent talks to this caller.
--   Application: the same with <agent> <agent's leg>, on the leg that has answered a callback.
--
-- They are in STORAGE_DIR/fipple_breakouts.<account>.txt, so they outlast nodes and a restart.

-- The words of a line. `id` is the UUID that the caller's leg had, and `origin` that of its call.
-- `due_ms` is the earliest time for the next attempt.
local TEXTS = { "id", "origin", "queue", "number", "name", "label" }
local NUMBERS = { "priority", "entered_ms", "due_ms", "attempts" }

-- For one account. The dispatcher reads all of them four times a second.
local CALLBACKS_MAX = 100

-- One from the evening is still made the next morning. A failure is reported for as long.
local LIFETIME_SECONDS = 86400

-- An agent listens meanwhile. A mobile's voicemail answers earlier.
local RING_SECONDS = 45

-- An attempt that has not ended by then has died with the switch.
local ATTEMPT_MS = 300000

-- How often a node is asked for a verdict.
local ASK_SECONDS = 5

-- Writing the file starts a process.
local LOCK_WAIT_MS = 5000

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local folder = api:execute("global_getvar", "storage_dir")

local Breakout = {}

local function path_of(account)
  return folder .. "/fipple_breakouts." .. Common.escape(account) .. ".txt"
end

local function parse(line)
  local callback, next_word = {}, line:gmatch("(%S*) ")
  for _, name in ipairs(TEXTS) do
    callback[name] = Common.unescape(next_word() or "")
  end
  for _, name in ipairs(NUMBERS) do
    callback[name] = tonumber(next_word() or "") or 0
  end
  return callback
end

local function format(callback)
  local words = {}
  for _, name in ipairs(TEXTS) do
    words[#words + 1] = Common.escape(callback[name])
  end
  for _, name in ipairs(NUMBERS) do
    words[#words + 1] = ("%.0f"):format(callback[name])
  end
  return table.concat(words, " ") .. " \n"
end

-- An account's callbacks, or those of one queue. A second result says why the file is unreadable.
function Breakout.list(account, queue)
  local all, text, problem = {}, Files.read(path_of(account))
  for line in (text or ""):gmatch("[^\n]+") do
    local callback = parse(line)
    all[#all + 1] = (not queue or callback.queue == queue) and callback or nil
  end
  return all, problem
end

-- Replaces a queue's callback to a number with what `change` makes of it and of their count. Either
-- can be nil. Returns the new one if it is stored.
local function update(account, queue, number, change)
  local is_stored, stored = Common.with_lock("fipplelock/breakout." .. account, function()
    local lines, old, all, problem = {}, nil, Breakout.list(account)
    assert(not problem, problem)
    for _, callback in ipairs(all) do
      if callback.queue == queue and callback.number == number then
        old = callback
      else
        lines[#lines + 1] = format(callback)
      end
    end
    local new = change(old, #all)
    lines[#lines + 1] = new and format(new) or nil
    if lines[1] then
      local reply = Files.replace(path_of(account), table.concat(lines))
      assert(reply:find("^%+OK"), reply)
    else
      Files.remove(path_of(account))
    end
    return new
  end, LOCK_WAIT_MS)
  return is_stored and stored or nil
end

-- A node raises a notice for these keys of the hash.
local function unreached(account, number)
  return "fipple_unreached/" .. Common.to_hex(account .. " " .. number)
end

-- Returns whether the callback is stored. A caller who asks again keeps their first place.
function Breakout.add(account, new)
  return update(account, new.queue, new.number, function(old, count)
    new.entered_ms, new.due_ms, new.attempts = (old or new).entered_ms, 0, 0
    return (old or count < CALLBACKS_MAX) and new
  end) ~= nil
end

-- The legs to try in turn: none if the outbound policy denies the call, nil without a verdict.
local function legs_of(features, number)
  local is_current = (Common.now() or 0) < (tonumber(features.permits[1] or "") or 0)
  local verdict = is_current and features.callback[number]
  return verdict and Common.words(((verdict[1] or ""):gsub("|", " "))) or nil
end

local function ask_for_verdict(account, callback)
  if Common.claim("fipplepermit/" .. callback.id, ASK_SECONDS) then
    local event = freeswitch.Event("CUSTOM", "fipple::breakout")
    event:addHeader("Account", account)
    event:fire()
  end
end

-- Returns ready, hopeless, unjudged or later.
local function state_of(features, callback)
  local settings, legs = features.breakout[callback.queue], legs_of(features, callback.number)
  local now_ms = Common.now_ms() or 0
  if now_ms < callback.due_ms then
    return "later"
  elseif not settings or legs and not legs[1] or callback.attempts >= tonumber(settings[2])
    or now_ms - callback.entered_ms > LIFETIME_SECONDS * 1000 then
    return "hopeless"
  end
  -- The caller's line is busy while they hear the promise.
  return not legs and "unjudged" or Common.exists(callback.id) and "later" or "ready"
end

-- The call's history has only its legs, so one that dials nobody says that the call is missed.
local function give_up(account, callback)
  Common.claim(unreached(account, callback.number), LIFETIME_SECONDS)
  local token = Common.script("fipple_inert.lua").token
  api:execute("bgapi", ("originate {null_enable_auto_answer=false,originate_timeout=1,"
    .. "fipple_unreached=true,fipple_account=%s,fipple_origin=%s}null/%s &hangup()")
    :format(token(account), token(callback.origin), token(callback.number)))
end

-- Gives up on the hopeless callbacks. Returns those that agents can take, and whether any waits.
function Breakout.review(account, features)
  local ready, all = {}, Breakout.list(account)
  for _, callback in ipairs(all) do
    local state = state_of(features, callback)
    if state == "ready" then
      ready[#ready + 1] = callback
    elseif state == "unjudged" then
      ask_for_verdict(account, callback)
    elseif state == "hopeless" then
      update(account, callback.queue, callback.number, function(old)
        if not old or state_of(features, old) ~= "hopeless" then
          return old
        end
        give_up(account, old)
      end)
    end
  end
  return ready, all[1] ~= nil
end

-- The callback with this ID, if agents can take it.
function Breakout.find(account, features, id)
  for _, callback in ipairs((Breakout.list(account))) do
    if callback.id == id and state_of(features, callback) == "ready" then
      return callback
    end
  end
end

-- Begins an attempt, unless another agent was faster. Returns the callback.
function Breakout.take(account, features, id)
  local found, is_first = Breakout.find(account, features, id), false
  local taken = found and update(account, found.queue, found.number, function(old)
    is_first = old and state_of(features, old) == "ready"
    if is_first then
      old.attempts, old.due_ms = old.attempts + 1, Common.now_ms() + ATTEMPT_MS
    end
    return old
  end)
  return is_first and taken or nil
end

-- Returns whether another gateway might do better.
local function bridge(common, leg)
  local legs = Common.script("fipple_legs.lua").of(session)
  local text = common .. leg:gsub("leg_timeout=%d+", "leg_timeout=" .. RING_SECONDS)
  session:setVariable("sip_invite_failure_status", "")
  session:execute("bridge", legs:begin(text, ""))
  legs:retry(text, "")
  if not session:ready() then
    return false
  end
  legs:finish()
  local cause, has_rung = Common.variable("originate_disposition"), Common.variable("fipple_rang")
  local report = ("%s %s %s")
    :format(Common.variable("sip_invite_failure_status"), cause, has_rung ~= "" and "rang" or "")
  return cause ~= "SUCCESS" and not Common.script("fipple_dial.lua").is_final(leg, cause, report)
end

-- Connects this channel, an agent's, with the number of the callback that it has taken.
function Breakout.dial(account, features, callback, agent)
  local settings = features.breakout[callback.queue]
  for name, value in pairs({
    fipple_breakout = callback.id, continue_on_fail = "true", hangup_after_bridge = "true",
    call_timeout = tostring(RING_SECONDS), transfer_ringback = settings[4],
    -- What has rung the agent must not reach the carrier.
    group_confirm_key = "", group_confirm_file = "", sip_copy_custom_headers = "false",
    effective_caller_id_name = "Anonymous", effective_caller_id_number = "anonymous",
  }) do
    session:setVariable(name, value)
  end
  local common = "{" .. table.concat({
    "ignore_early_media=true,instant_ringback=true,force_transfer_context=fipple_phones",
    "media_mix_inbound_outbound_codecs=true,codec_string='PCMU,PCMA',sdp_m_per_ptime=false",
    "fipple_account=" .. account, "fipple_origin=" .. callback.origin,
    ("execute_on_answer_breakout=lua fipple_breakout.lua reached %s %s %s %s %s")
      :format(account, callback.queue, callback.number, agent, session:get_uuid()),
  }, ",") .. "}"
  -- No step has prepared these legs for re-INVITEs.
  api:execute("lua", "fipple_hold.lua follow " .. session:get_uuid())
  session:execute("answer")
  session:execute("playback", Common.script("fipple_prompts.lua").of(features, "breakout-calling"))
  for _, leg in ipairs(legs_of(features, callback.number) or {}) do
    if not (session:ready() and bridge(common, Common.unescape(leg))) then
      break
    end
  end
  update(account, callback.queue, callback.number, function(old)
    if old and old.id == callback.id then
      local is_last = old.attempts >= tonumber(settings[2])
      old.due_ms = is_last and 0 or Common.now_ms() + settings[3] * 1000
    end
    return old
  end)
end

if argv[0] ~= "fipple_breakout.lua" then
  return Breakout
elseif argv[1] == "numbers" and argv[2] then
  local words = { "+OK" }
  for _, callback in ipairs((Breakout.list(argv[2]))) do
    words[#words + 1] = callback.number
  end
  stream:write(table.concat(words, " ") .. "\n")
elseif argv[1] == "reached" and argv[4] then
  if argv[6] then
    Common.set(argv[6], "fipple_serves",
      ("%s %s %s %.0f"):format(argv[3], argv[5], session:get_uuid(), Common.now_ms()))
  end
  update(argv[2], argv[3], argv[4], function(old)
    -- Phones keep the name with which the callback has rung.
    if argv[6] and old and old.name:find("[^%d+]") then
      session:setVariable("fipple_party_contact", old.number .. " " .. old.name)
      Common.follow_party(session:get_uuid())
    end
  end)
  Common.hash("delete", unreached(argv[2], argv[4]))
end
