-- Writes the legs to carriers. fipple_legs.lua loads this file when a callflow dials one.
--
--   API: lua fipple_outside.lua legs
--          Answers +OK, then a line for each leg to a carrier, and for those abroad that began in
--          the last 15 minutes: <leg> <account> <number if abroad, or -> <age in seconds> <whether
--          it exists>. A node looks for fraud in them.
--   API: lua fipple_outside.lua free <slot>...
--          A leg's hangup hook.
--   API: lua fipple_outside.lua version
--
-- The switch sees every call to a carrier, whichever node decides it. So this script
--
--   gives each leg a slot in every account of its tree that limits concurrent calls, or in none
--     (fipple_slots=<account>/<calls>+...). Older nodes send only the own limit (fipple_places)
--   keeps to the carrier's limits (fipple_limits=<carrier>/<calls>/<calls a second>, 0 for none)
--   reserves the money of prepaid accounts (fipple_credit=<payers>: see fipple_credit.lua)
--   lets a gateway rest that keeps failing, if another one follows (fipple_may_rest)
--   gives the next gateway only what is left of the ring time (fipple_retry)
--   ends a leg that does not ring in time, if the switch dials the next one (fipple_patience)
--   notes whether the called phone has rung (fipple_rang)
--   connects the caller and a carrier at the first sound, so that he hears all announcements
--   lets nobody behind a carrier send the caller elsewhere
--
-- fipple_places and fipple_rang are variables of the caller, and the others of the leg.

local VERSION = "fipple_outside 1"

-- How long a number outside rings if the step does not say it, in seconds.
local RINGS_SECONDS = 120

-- A leg exists this long after it has taken its slots at the latest. It may wait for credit.
local BEGINS_SECONDS = 20

-- After so many failures in a row, a gateway gets no calls for so long. Then one call tries it.
local FAILURES_MAX = 5
local REST_MS = 60000

-- The hash has "<failures> <Unix milliseconds until which it rests>" for each gateway that fails.
local FAILURES = "fipple_failures/"

-- The hash has "<account> <number if abroad, or -> <Unix seconds>" for each leg, for so long.
local DIALLED, ABROAD_KEPT_SECONDS = "fipple_outside", 900

-- Same in Rust: tests/fixtures/rules.
local NO_CREDIT = "FACILITY_NOT_SUBSCRIBED"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local hash, exists, now_ms = Common.hash, Common.exists, Common.now_ms

-- Takes one of so many places, and returns it with its holder. `is_over` says whether another
-- holder has no need of its place. Calls begin at different places, so most need one attempt.
local function take_place(name, most, holder, is_over, start)
  local function take(place)
    return hash("insert_ifempty/" .. place .. "/" .. holder):sub(1, 3) == "+OK"
  end
  local function take_over(place)
    local other = hash("select/" .. place)
    return is_over(other) and hash("delete_ifmatch/" .. place .. "/" .. other) and take(place)
  end
  for _, attempt in ipairs({ take, take_over }) do
    for number = start, start + most - 1 do
      local place = string.format("%s-%d", name, number % most + 1)
      if attempt(place) then
        return place .. "/" .. holder
      end
    end
  end
end

-- A leg frees its place when it ends. It does not exist yet when it takes the place, so its caller
-- vouches for it. If there never was a leg, the place is free when both are gone.
-- Without a caller, "t<Unix seconds>" vouches for a limited time.
local function are_gone(holder)
  local leg, caller = holder:match("^([^_]+)_(.+)$")
  local since = tonumber(holder:match("_t(%d+)$") or "")
  if since and math.abs(now_ms() / 1000 - since) < BEGINS_SECONDS then
    return false
  end
  return leg and not exists(leg) and not exists(caller)
end

-- Whether one of the carrier's starts of this second is free.
local function may_start(carrier, per_second, start)
  local now = now_ms()
  local function is_past(holder)
    -- The clock may have been set back.
    return math.abs(now - (tonumber(holder) or 0)) >= 1000
  end
  local holder = string.format("%.0f", now)
  return take_place("fipple_starts/" .. carrier, per_second, holder, is_past, start) ~= nil
end

local function failures_of(gateway)
  local count, until_ms = hash("select/" .. FAILURES .. gateway):match("^(%d+) (%d+)")
  return tonumber(count) or 0, tonumber(until_ms) or 0
end

local function note_failures(gateway, count)
  local until_ms = count >= FAILURES_MAX and now_ms() + REST_MS or 0
  hash(string.format("insert/%s%s/%d %.0f", FAILURES, gateway, count, until_ms))
end

local function has_outcomes(gateway)
  return hash("select/fipple_outcomes/" .. gateway):find("^%d")
end

local function load_credit()
  return Common.script("fipple_credit.lua")
end

-- Tells the script that waits for a leg how it has ended:
-- "<SIP status or 0> <cause>[ rang][ ><a redirect's Contact in hex>]".
local function report_to(watcher, key)
  local function variable(name) return env:getHeader("variable_" .. name) end
  local status = variable("sip_invite_failure_status")
  local phrase, cause = variable("sip_invite_failure_phrase") or "", variable("hangup_cause")
  -- The switch's own CANCEL says nothing about the carrier.
  local report = (phrase ~= "CANCEL" and status or "0") .. " " .. (cause or "NO_ANSWER")
    .. (variable("fipple_report_rang") and " rang" or "")
  local contact = variable("sip_redirected_to")
  report = report .. (contact and " >" .. Common.to_hex(contact) or "")
  -- After an answer, the status is that of a challenge. Nobody is called twice for not confirming.
  if (tonumber(env:getHeader("Caller-Channel-Answered-Time") or "") or 0) > 0 then
    report = "0 NO_ANSWER"
  end
  if watcher ~= "hash" then
    Common.set(watcher, key, report)
  elseif hash("select/fipple_reports", key) == "dialing" then
    local response = status and " | " .. status .. " " .. phrase:sub(1, 100) or ""
    hash("insert/fipple_reports", key, report .. response)
  end
end

local function free()
  for index = 2, #argv do
    hash("delete_ifmatch/" .. argv[index])
  end
  local report = env and env:getHeader("variable_fipple_report")
  if report then
    report_to(report:match("^(%S+) (%S+)"))
  end
end

-- Frees the slots and the money of a leg that FreeSWITCH has not created, given its dial string.
local function abandon(leg)
  local uuid, hooks = leg:match(",origination_uuid=([%x-]+)(.*)$")
  for slot in hooks:gmatch("fipple_%a+/[%w_.-]+/[%w_-]+") do
    hash("delete_ifmatch/" .. slot)
  end
  local payers = hooks:match(",fipple_payers=([^,]+)")
  if payers then
    load_credit().release(uuid, payers)
  end
end

local Outside = {}

function Outside:variable(name)
  return self.session:getVariable(name) or ""
end

function Outside:free_places(first)
  for _ = first, #self.taken do
    hash("delete_ifmatch/" .. table.remove(self.taken))
  end
end

-- Also deletes the keys of legs that are over.
local function list_legs()
  local lines, now = { "+OK\n" }, math.floor(now_ms() / 1000)
  local form = "D/" .. DIALLED .. "_([%x-]+)/(%S+) (%S+) (%d+)"
  for leg, account, number, since in api:execute("hash_dump", "db " .. DIALLED):gmatch(form) do
    local age, lives = math.abs(now - tonumber(since)), exists(leg)
    -- A leg is noted just before it exists.
    if lives or age < (number == "-" and 5 or ABROAD_KEPT_SECONDS) then
      lines[#lines + 1] = ("%s %s %s %d %s\n"):format(leg, account, number, age, tostring(lives))
    else
      hash("delete/" .. DIALLED .. "/" .. leg)
    end
  end
  return table.concat(lines)
end

-- Returns the accounts that pay for a leg, or nil if one of them has no money.
function Outside:reserve(uuid, number, payers)
  self.credit = self.credit or load_credit()
  self.paid[uuid] = self.credit.hold(uuid, number, payers, self.waiting)
  return self.paid[uuid]
end

function Outside:release(uuid)
  if self.paid[uuid] then
    self.credit.release(uuid, self.paid[uuid])
  end
end

-- Each limit on concurrent calls, as <account>/<calls>. All legs take their slots in the same
-- order, so that two cannot refuse each other.
function Outside:limits(own)
  local limits, text = {}, own:match(",fipple_slots=([^,]*)")
    or self:variable("fipple_account") .. "/" .. self:variable("fipple_places")
  for limit in text:gmatch("[^+/]+/%d+") do
    limits[#limits + 1] = limit
  end
  table.sort(limits)
  return limits
end

-- Takes the places and the money that a leg needs. Returns the cause if something is missing.
function Outside:take_places(uuid, own, variables, watcher)
  local holder, start = uuid .. "_" .. self.session:get_uuid(), tonumber(uuid:sub(1, 4), 16) or 0
  local function take(name, most)
    local place = take_place(name, most, holder, are_gone, start)
    self.taken[#self.taken + 1] = place
    return place
  end
  local slots = {}
  for index, limit in ipairs(self:limits(own)) do
    local account, most = limit:match("^(.+)/(%d+)$")
    slots[index] = take("fipple_places/" .. account, tonumber(most))
    if not slots[index] then
      -- For the call's timeline.
      self.session:setVariable("fipple_limit_reached", limit)
      return "OUTGOING_CALL_BARRED"
    end
  end
  if watcher or slots[1] then
    -- Starting a script costs more than one command.
    local hook = (watcher or slots[2]) and "lua fipple_outside.lua free " or "hash delete_ifmatch/"
    variables[#variables + 1] = "api_hangup_hook=" .. hook .. table.concat(slots, " ")
  end
  local carrier, calls, per_second = own:match(",fipple_limits=([%w_-]+)/(%d+)/(%d+)")
  calls, per_second = tonumber(calls) or 0, tonumber(per_second) or 0
  local trunk = calls > 0 and take("fipple_trunks/" .. carrier, calls)
  if calls > 0 and not trunk then
    return "NORMAL_CIRCUIT_CONGESTION"
  end
  -- A leg has two hooks for its end, so the trunk and the money share one.
  local hook = trunk and "hash delete_ifmatch/" .. trunk
  local payers = own:match(",fipple_credit=([^,]+)")
  if payers then
    local accounts = self:reserve(uuid, own:match(",fipple_number=([^,]+)") or "-", payers)
    if not accounts then
      return NO_CREDIT
    end
    local leg = uuid .. " " .. accounts
    hook = "lua fipple_credit.lua ended " .. leg .. (trunk and " " .. trunk or "")
    variables[#variables + 1] = "fipple_payers=" .. accounts
      .. ",api_on_answer_credit=lua fipple_credit.lua answered " .. leg
  end
  variables[#variables + 1] = hook and "api_reporting_hook=" .. hook or nil
  if per_second > 0 and not may_start(carrier, per_second, start) then
    self:release(uuid)
    return "NORMAL_CIRCUIT_CONGESTION"
  end
end

-- Returns how many seconds earlier gateways have taken, if the last step tried one. The wait for a
-- node does not count: after a takeover, the next gateway would have no time left.
function Outside:seconds_used(is_retry)
  local done = tonumber(self:variable("fipple_done")) or 0
  local step, used_ms = self:variable("fipple_dialled"):match("^(%d+) (%d+)$")
  used_ms = is_retry and tonumber(step) == done and tonumber(used_ms) or 0
  self.step, self.since_ms = done + 1, now_ms() - used_ms
  return math.floor(used_ms / 1000)
end

-- The caller's channel identifies a leg afterwards only if that leg rang alone.
function Outside:watch(uuid, gateway, seconds, variables)
  local session = self.session
  self.gateway = gateway
  session:setVariable("call_timeout", string.format("%d", seconds))
  variables[#variables + 1] = "api_on_ring_fipple=uuid_setvar " .. session:get_uuid()
    .. " fipple_rang 1"
  if self:variable("bridge_early_media") ~= "true" then
    return
  end
  -- The switch connects both at the first sound that the carrier sends. From then on it does not
  -- watch how long it rings, so the scheduler does.
  self.rings = uuid
  local codecs = self:variable("read_codec") == "" and self:variable("ep_codec_string") or ""
  if codecs:find("G722") then
    -- mod_sofia reports early media just before it has the codec, so the caller can miss that.
    Common.script("fipple_offer.lua").prepare("bridge", true)
  end
  variables[#variables + 1] = "api_on_answer_rings=sched_del fipple-ring-" .. uuid
  variables[#variables + 1] = "api_on_pre_answer_fipple=luarun fipple_silence.lua " .. uuid
  session:setVariable("bridge_early_media", "")
  session:setVariable("hangup_after_bridge", "")
  api:execute("sched_api",
    string.format("+%d fipple-ring-%s uuid_kill %s NO_ANSWER", seconds, uuid, uuid))
end

-- Returns the variables of a leg, or nil and the cause for which there is none. `own` are those
-- that the node has sent. `watcher` is the channel on which fipple_standby.lua follows the leg,
-- or "hash" for fipple_dial.lua, which has none.
function Outside:add(target, own, is_alone, watcher)
  local seconds = tonumber(self:variable("call_timeout")) or RINGS_SECONDS
  if is_alone then
    local used = self:seconds_used(own:find(",fipple_retry=true", 1, true))
    local rings = (tonumber(own:match("^leg_timeout=(%d+)")) or seconds) - used
    if rings < 1 then
      return nil, "NO_ANSWER"
    end
    seconds, own = seconds - used, own:gsub("^leg_timeout=%d+", ("leg_timeout=%d"):format(rings))
  end
  local gateway = target:match("^sofia/gateway/([^/]*)")
  local failures, until_ms = failures_of(gateway)
  if failures >= FAILURES_MAX and own:find(",fipple_may_rest=true", 1, true) then
    local left_ms = until_ms - now_ms()
    if left_ms > 0 and left_ms <= REST_MS then
      return nil, "GATEWAY_DOWN"
    end
    -- This call tries it, and the others go on avoiding it.
    note_failures(gateway, failures)
  end
  local uuid, held = api:execute("create_uuid"):match("%S+"), #self.taken
  local variables = own ~= "" and { own } or {}
  variables[#variables + 1] = "outbound_redirect_fatal=true,origination_uuid=" .. uuid
  variables[#variables + 1] = "api_on_pre_answer_sdp=" .. Common.early_media_hook(uuid)
  local refusal = self:take_places(uuid, own, variables, watcher)
  if refusal then
    self:free_places(held + 1)
    return nil, refusal
  end
  local account, abroad = self:variable("fipple_account"), own:match(",fipple_abroad=([+%d]+)")
  if account ~= "" then
    local seconds_now = math.floor(now_ms() / 1000)
    hash(("insert/%s/%s/%s %s %.0f"):format(DIALLED, uuid, account, abroad or "-", seconds_now))
    -- Routers and older nodes never ask for the list, so one leg in 256 cleans it up.
    if uuid:sub(1, 2) == "00" then
      list_legs()
    end
  end
  if watcher then
    variables[#variables + 1] = "api_on_ring_report=uuid_setvar " .. uuid .. " fipple_report_rang 1"
    local patience = own:match(",fipple_patience=(%d+)")
    -- mod_sofia drops the provisional responses of a caller whose INVITE had no SDP.
    if patience and Common.variable_of(watcher, "fipple_late_offer") == "" then
      variables[#variables + 1] = "leg_progress_timeout=" .. patience
    end
  end
  if watcher == "hash" then
    variables[#variables + 1] = "fipple_report=hash " .. uuid
  elseif watcher then
    local report = watcher .. " fipple_standby_" .. uuid
    variables[#variables + 1] =
      "fipple_report=" .. report .. ",api_on_originate_report=uuid_setvar " .. report .. " dialing"
  end
  if failures > 0 then
    variables[#variables + 1] = "api_on_answer_fipple=hash delete/" .. FAILURES .. gateway
  end
  if has_outcomes(gateway) then
    variables[#variables + 1] = "api_on_answer_works=luarun fipple_outcomes.lua works " .. gateway
  end
  if is_alone then
    self:watch(uuid, gateway, seconds, variables)
  end
  return table.concat(variables, ",")
end

-- Counts a failure of the gateway, or forgets them all if it has done its part.
function Outside:judge()
  local status = tonumber(self:variable("sip_invite_failure_status")) or 0
  local cause = self:variable("originate_disposition")
  if status == 408 or status >= 500 and status < 600 or cause == "PROGRESS_TIMEOUT" then
    note_failures(self.gateway, failures_of(self.gateway) + 1)
  elseif status > 0 or cause == "NO_ANSWER" then
    hash("delete/" .. FAILURES .. self.gateway)
  end
  local has_rung = self:variable("fipple_rang") ~= ""
  if cause == "PROGRESS_TIMEOUT" then
    status = 100
  elseif cause == "NO_ANSWER" or cause == "ORIGINATOR_CANCEL" or status == 408 and has_rung then
    -- The status may be that of a challenge.
    status = has_rung and 180 or 0
  end
  if status > 0 and (status ~= 180 or has_outcomes(self.gateway)) then
    Common.try(function() Common.script("fipple_outcomes.lua").note(self.gateway, status) end)
  end
end

-- Corrects the result of the call, and frees what it had.
function Outside:finish()
  local was_answered = self:variable("originate_disposition") == "SUCCESS"
  if self.rings then
    api:execute("sched_del", "fipple-ring-" .. self.rings)
    local cause = self:variable("bridge_hangup_cause")
    local has_failed = self:variable("sip_invite_failure_status") ~= "" or cause == "NO_ANSWER"
    if was_answered and has_failed then
      -- There was sound, but nobody has answered.
      was_answered = false
      self.session:setVariable("originate_disposition", cause)
    elseif was_answered then
      self.session:hangup("NORMAL_CLEARING")
    end
  end
  if was_answered then
    return
  end
  -- Without a gateway there was no leg that could free them.
  self:free_places(1)
  for uuid in pairs(self.paid) do
    self:release(uuid)
  end
  if self.step then
    local used_ms = math.max(0, now_ms() - self.since_ms)
    self.session:setVariable("fipple_dialled", string.format("%d %d", self.step, used_ms))
  end
  if self.gateway then
    self:judge()
  end
end

if argv and argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
  return
elseif argv and argv[1] == "legs" then
  stream:write(list_legs())
  return
elseif argv and argv[1] == "free" then
  free()
  return
end

return {
  abandon = abandon,
  -- The legs to carriers of one step of this channel. A group does not wait for credit.
  of = function(session, is_group)
    local waiting = { is_forbidden = is_group, caller = session }
    local outside = { session = session, taken = {}, paid = {}, waiting = waiting }
    return setmetatable(outside, { __index = Outside })
  end,
}
