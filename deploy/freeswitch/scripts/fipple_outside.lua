-- Writes the legs to carriers. fipple_legs.lua loads this file when a callflow dials one.
--
--   API: lua fipple_outside.lua version
--
-- The switch sees every call to a carrier, whichever node decides it. So this script
--
--   gives each leg one of the account's places, if their number is limited (fipple_places)
--   keeps to the carrier's limits (fipple_limits=<carrier>/<calls>/<calls a second>, 0 for none)
--   lets a gateway rest that keeps failing, if another one follows (fipple_may_rest)
--   gives the next gateway only what is left of the ring time (fipple_retry)
--   notes whether the called phone has rung (fipple_rang)
--   connects the caller and a carrier at the first sound, so that he hears all announcements
--   lets nobody behind a carrier send the caller elsewhere
--
-- fipple_places and fipple_rang are variables of the caller, and the others of the leg.

local VERSION = "fipple_outside 1"

-- How long a number outside rings if the step does not say it, in seconds.
local RINGS_SECONDS = 120

-- After so many failures in a row, a gateway gets no calls for so long. Then one call tries it.
local FAILURES_MAX = 5
local REST_MS = 60000

-- The hash has "<failures> <Unix milliseconds until which it rests>" for each gateway that fails.
local FAILURES = "fipple_failures/"

local api = freeswitch.API()

local function hash(command)
  return api:execute("hash", command)
end

local function exists(uuid)
  return api:execute("uuid_exists", uuid) == "true"
end

local function now_ms()
  return tonumber(api:execute("strmicroepoch"):match("^(%d+)%d%d%d"))
end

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
local function are_gone(holder)
  local leg, caller = holder:match("^([^_]+)_(.+)$")
  return leg and not exists(leg) and not exists(caller)
end

-- Whether one of the carrier's starts of this second is free.
local function may_start(carrier, per_second, start)
  local now = now_ms()
  local function is_past(holder)
    -- The clock may have been set back.
    return math.abs(now - (tonumber(holder) or 0)) >= 1000
  end
  local holder = string.format("%d", now)
  return take_place("fipple_starts/" .. carrier, per_second, holder, is_past, start) ~= nil
end

local function failures_of(gateway)
  local count, until_ms = hash("select/" .. FAILURES .. gateway):match("^(%d+) (%d+)")
  return tonumber(count) or 0, tonumber(until_ms) or 0
end

local function note_failures(gateway, count)
  local until_ms = count >= FAILURES_MAX and now_ms() + REST_MS or 0
  hash(string.format("insert/%s%s/%d %d", FAILURES, gateway, count, until_ms))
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

-- Takes the places that a leg needs. Returns the cause if one is missing.
function Outside:take_places(uuid, own, variables)
  local holder, start = uuid .. "_" .. self.session:get_uuid(), tonumber(uuid:sub(1, 4), 16) or 0
  local function take(name, most, hook)
    local place = take_place(name, most, holder, are_gone, start)
    if place then
      self.taken[#self.taken + 1] = place
      variables[#variables + 1] = hook .. "=hash delete_ifmatch/" .. place
    end
    return place
  end
  local account, places = self:variable("fipple_account"), tonumber(self:variable("fipple_places"))
  if places and account ~= "" and not take("fipple_places/" .. account, places, "api_hangup_hook")
  then
    return "OUTGOING_CALL_BARRED"
  end
  local carrier, calls, per_second = own:match(",fipple_limits=([%w_-]+)/(%d+)/(%d+)")
  calls, per_second = tonumber(calls) or 0, tonumber(per_second) or 0
  if calls > 0 and not take("fipple_trunks/" .. carrier, calls, "api_reporting_hook")
    or per_second > 0 and not may_start(carrier, per_second, start) then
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

-- Only a leg that rings alone can be told from others by what the caller's channel says afterwards.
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
  variables[#variables + 1] = "execute_on_answer_fipple=sched_cancel fipple-ring-" .. uuid
  session:setVariable("bridge_early_media", "")
  session:setVariable("hangup_after_bridge", "")
  api:execute("sched_api",
    string.format("+%d fipple-ring-%s uuid_kill %s NO_ANSWER", seconds, uuid, uuid))
end

-- Returns the variables of a leg, or nil and the cause for which there is none. `own` are those
-- that the node has sent.
function Outside:add(target, own, is_alone)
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
  local refusal = self:take_places(uuid, own, variables)
  if refusal then
    self:free_places(held + 1)
    return nil, refusal
  end
  if failures > 0 then
    variables[#variables + 1] = "api_on_answer_fipple=hash delete/" .. FAILURES .. gateway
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
end

return {
  -- The legs to carriers of one step of this channel.
  of = function(session)
    return setmetatable({ session = session, taken = {} }, { __index = Outside })
  end,
}
