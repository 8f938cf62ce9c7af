-- Connects an emergency call. It needs no node, and no DNS.
--
--   Application: lua fipple_emergency.lua dial
--          Calls fipple_emergency_number through each route in turn, until one answers. If this
--          script fails, the dialplan goes on and dials the bare gateways.
--   Application: lua fipple_emergency.lua through <gateway>
--          Tries one gateway for another switch.
--   API: lua fipple_emergency.lua version
--
-- fipple_step.lua loads this file when a callflow dials an emergency number.
--
-- Nodes keep two kinds of files here, with lines of "<key> <value>". Either may be missing:
--
--   routes.<account>   gateway, fallbacks, callback
--   trunk.<gateway>    owner, prefix, suffix, variables, caller_format, fixed_caller, identity
--
-- The profile's timer-T1X64 gives up on a silent address after 5 seconds. A gateway that rings or
-- sends early media is never cut off.

local VERSION = "fipple_emergency 1"

if not session then
  stream:write(argv[1] == "version" and "+OK " .. VERSION .. "\n" or "-ERR it runs in a channel\n")
  return
end

local POLL_MS = 20

-- Outlasts a router's reboot. After that, the caller had better find another phone.
local RETRY_MS = 180000

-- How long a gateway may send only 100 Trying while another one is up. An analog line to a PSAP can
-- take ten seconds. In case it is slower still, the time doubles with each stall.
local STALL_SECONDS = 15

local RINGBACK = "%(2000,4000,440,480)"
local PAUSE = "tone_stream://%(1000,2000,440,480)"
local REORDER = "tone_stream://%(250,250,480,620);loops=40"

-- A caller who was transferred may use a codec that the gateway lacks, or have withheld the number.
local COMMON = "no_throttle_limits=true,origination_privacy=screen"
local LEG = "outbound_redirect_fatal=true,media_mix_inbound_outbound_codecs=true,"
  .. "execute_on_originate_sdp=lua fipple_hold.lua early,codec_string='PCMU,PCMA'"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local variable, now_ms = Common.variable, Common.now_ms
local Inert = Common.script("fipple_inert.lua")

-- The dialplan refuses other calls whose UUID is not inert. This one goes out all the same.
local uuid = Inert.token(session:get_uuid())

local function global_var(name)
  return api:execute("global_getvar", name) or ""
end

local Gateway = Common.script("fipple_gateway.lua")

local function settings(kind, name)
  local all = {}
  for key, value in Gateway.read(kind, name):gmatch("([%l_]+) ([^\n]+)\n") do
    all[key] = value
  end
  return all
end

local account = settings("routes", variable("fipple_account"))

-- Whether the caller is at another switch, which has the CDR and has chosen the caller ID.
local is_relayed = argv[1] == "through"

-- The gateways in order, those of the caller's own site first. Nodes predict this order in
-- carriers/emergency/mod.rs.
local function routes()
  -- getVariable falls back to the global variable of the same name.
  local has_own = api:execute("uuid_dump", uuid):find("\nvariable_fipple_emergency_gateway:")
  local names = table.concat({
    not has_own and account.gateway or variable("fipple_emergency_gateway"),
    global_var("fipple_emergency_gateway"),
    variable("fipple_second_emergency_gateway"),
    account.fallbacks or "",
    variable("fipple_emergency_last_gateway"),
  }, " ")
  local all, seen = {}, {}
  for name in names:gmatch("%S+") do
    if not seen[name] then
      seen[name] = true
      all[#all + 1] = {
        name = name, result = "fipple_dns_" .. #all, attempts = 0, all = all,
        patience = STALL_SECONDS,
      }
    end
  end
  return all
end

-- Whether the gateway is registered at another switch, or only exists there.
local function is_elsewhere(route)
  local owner = settings("trunk", route.name).owner
  return owner and not is_relayed
    and Common.script("fipple_account.lua").read(owner).trunk[route.name]
end

local function has_gateway(all)
  for _, route in ipairs(all) do
    if Gateway.find(route.name) or is_elsewhere(route) then
      return true
    end
  end
  return false
end

-- The gateway's addresses, and whether it may have several; nil if DNS does not answer in time. A
-- late answer serves the next round. Unlike other calls, each has its own lookup.
local function look_up(route, wait_ms)
  local result = variable(route.result)
  if not result:find("%d") then
    session:setVariable(route.result, "")
    api:execute("luarun", table.concat(
      { "fipple_resolver.lua lookup", route.name, uuid, route.result }, " "))
    local deadline = now_ms() + wait_ms
    repeat
      freeswitch.msleep(POLL_MS)
      result = variable(route.result)
    until result ~= "" or now_ms() >= deadline or not session:ready()
  end
  session:setVariable(route.result, "")
  return result ~= "" and Common.words(result:sub(2)) or nil, result:sub(1, 1) == "+"
end

-- After one lookup has timed out, no gateway with a known address waits for its own.
local dns_ms = Gateway.DNS_MS

-- Returns what `Gateway.hop` does.
local function next_hop(route)
  route.own = Gateway.find(route.name)
  if not route.own then
    return route.name
  end
  return Gateway.hop(route.own, route.attempts, function(is_needed)
    local found, has_several = look_up(route, is_needed and Gateway.DNS_NEEDED_MS or dns_ms)
    dns_ms = found and dns_ms or 0
    return found, has_several
  end)
end

local function caller_id(route, trunk)
  local number = Inert.number(variable("emergency_caller_id_number"))
  number = number ~= "" and number or account.callback or ""
  -- The callback number comes first, even if the carrier is known to accept only its own. That one
  -- stands for its owner's address, so no other account gets it.
  if trunk.owner == variable("fipple_account") and (number == "" or route.attempts % 2 == 1) then
    number = trunk.fixed_caller or number
  end
  for from, to in (trunk.caller_format or ""):gmatch("(%S+)=(%S*)") do
    if number:sub(1, #from) == from then
      return to .. number:sub(#from + 1)
    end
  end
  return number
end

local function has_alternative(route)
  for _, other in ipairs(route.all or {}) do
    if other ~= route and ((Gateway.find(other.name) or {}).is_up or is_elsewhere(other)) then
      return true
    end
  end
  return false
end

-- Has a notice raised about a failed attempt.
local function note_failure(route, cause, status, elapsed_ms)
  if cause == "PROGRESS_TIMEOUT" or not session:ready() then
    local has_progress = cause == "SUCCESS" or variable("fipple_emergency_progress") ~= ""
    status = not has_progress and elapsed_ms >= STALL_SECONDS * 1000 and 100
  end
  if status then
    local is_real = variable("fipple_emergency_test") ~= "true"
    Common.script("fipple_outcomes.lua").note(route.name, status, is_real)
  end
end

-- Returns whether the call is over.
local function bridge(route, leg)
  local progress, began = "=uuid_setvar " .. uuid .. " fipple_emergency_progress 1", Common.tick()
  local variables = {
    COMMON, "api_on_ring_progress" .. progress, "api_on_pre_answer_progress" .. progress,
    "api_on_answer_works=hash delete/fipple_outcomes/" .. route.name,
  }
  -- mod_sofia drops the provisional responses of such a caller's legs.
  local is_blind = variable("fipple_late_offer") ~= ""
  if not is_blind and has_alternative(route) then
    variables[#variables + 1] = ("leg_progress_timeout=%d"):format(route.patience)
  end
  session:setVariable("fipple_emergency_progress", is_blind and "unknown" or "")
  session:setVariable("fipple_emergency_route", route.name)
  session:setVariable("sip_invite_failure_status", "")
  route.attempts = route.attempts + 1
  session:execute("bridge", "{" .. table.concat(variables, ",") .. "}" .. leg)
  -- Early media counts as a success, and the gateway can still refuse the call after it.
  local cause, status = variable("originate_disposition"), variable("sip_invite_failure_status")
  if cause == "SUCCESS" and status == "" then
    return true
  end
  session:setVariable("fipple_emergency_route", "")
  freeswitch.consoleLog("WARNING", string.format(
    "fipple: emergency call %s through %s: %s %s\n", uuid, route.name, cause, status))
  if cause == "PROGRESS_TIMEOUT" and route.patience then
    route.patience = 2 * route.patience
  end
  Common.try(note_failure, route, cause, tonumber(status), Common.ms_since(began))
  return not session:ready()
end

-- A trunk's own list of codecs may lack G.711.
local function with_g711(variables)
  return (variables:gsub("^absolute_codec_string=[^,]+", function(codecs)
    return not codecs:upper():find(":PCM") and codecs .. ":" .. Common.g711()
  end))
end

local function attempt(route, gateway, via)
  local trunk, variables = settings("trunk", route.name), { LEG }
  variables[#variables + 1] = trunk.variables and with_g711(trunk.variables)
  variables[#variables + 1] = via
  variables[#variables + 1] = is_relayed and "process_cdr=false,sip_sticky_contact=false" or nil
  local number = (trunk.prefix or "") .. variable("fipple_emergency_number") .. (trunk.suffix or "")
  local caller = is_relayed and variable("emergency_caller_id_number") or caller_id(route, trunk)
  if trunk.identity and caller:find("^%+?%d+$") then
    variables[#variables + 1] = trunk.identity:gsub("%%s", caller)
  end
  session:setVariable("effective_caller_id_number", caller)
  if variable("fipple_emergency_test") ~= "true" then
    api:execute("luarun", "fipple_callback.lua expect " .. caller:gsub("%D", ""))
  end
  local last, attempts = #variables + 1, route.attempts
  for _ = 0, Gateway.REDIRECTS_MAX do
    local leg = Gateway.dial_string(route.own, gateway, table.concat(variables, ","), number)
    local redirected = Gateway.expect_redirect("sofia/gateway/" .. route.name .. "/" .. number)
    -- After a redirect, it is still the same attempt.
    route.attempts = attempts
    local is_over, has_run, redirect = bridge(route, leg), Common.try(redirected)
    if is_over or not (has_run and redirect) then
      return is_over
    end
    variables[last] = redirect
  end
  return false
end

-- The same through each switch that has the gateway.
local function attempt_elsewhere(route)
  local trunk, Home, tried = settings("trunk", route.name), Common.script("fipple_home.lua"), {}
  local number = variable("fipple_emergency_number")
  local words = { "emergency", route.name, number, caller_id(route, trunk) }
  while true do
    local variables, target, switch = Home.trunk_leg(trunk.owner, route.name, words, tried)
    if not variables or bridge(route, ("[%s,%s]%s"):format(LEG, variables, target)) then
      return variables ~= nil
    end
    tried[switch] = true
  end
end

-- Tries each route once, those of this switch first. Returns whether the call is over.
local function round(all)
  local unresolved, has_others = nil, false
  for _, route in ipairs(all) do
    local gateway, via = next_hop(route)
    if gateway and route.own then
      has_others = true
      if attempt(route, gateway, via) then
        return true
      end
    end
    if route.own and route.own.is_pinned then
      Gateway.move(route.own)
    elseif not gateway then
      unresolved = unresolved or route
    end
  end
  for _, route in ipairs(all) do
    if is_elsewhere(route) and attempt_elsewhere(route) then
      return true
    end
  end
  -- With no other route to hold up, it may hang: FreeSWITCH could still have the name in its cache.
  return unresolved and not has_others and attempt(unresolved, unresolved.name)
end

-- The phone's location goes to the carrier, but not its SDP: the audio would bypass the switch.
local function pass_location()
  local parts = {}
  for part in (variable("sip_multipart"):gsub("^ARRAY::", "") .. "|:"):gmatch("(.-)|:") do
    parts[#parts + 1] = not part:lower():find("^application/sdp") and part or nil
  end
  session:setVariable("sip_multipart", (parts[2] and "ARRAY::" or "") .. table.concat(parts, "|:"))
  session:setVariable("sip_copy_multipart", "true")
end

local function dial()
  if not session:mediaReady() then
    Common.try(function() Common.script("fipple_offer.lua").prepare("playback", true) end)
  end
  pass_location()
  -- The switch's copy of the directory may be from an older node.
  session:setVariable("effective_caller_id_name", Inert.name(variable("emergency_caller_id_name")))
  api:execute("luarun", "fipple_hold.lua follow " .. uuid)
  if variable("fipple_late_offer") ~= "" then
    -- mod_sofia sets up no early media for such a caller's legs, and the bridge would fail.
    session:setVariable("ignore_early_media", "true")
  end
  session:setVariable("ringback", RINGBACK)
  session:setVariable("transfer_ringback", RINGBACK)
  session:setVariable("instant_ringback", "true")
  local all, deadline = routes(), nil
  repeat
    if round(all) then
      return
    end
    deadline = deadline or now_ms() + RETRY_MS
    session:execute("playback", PAUSE)
    if not has_gateway(all) then
      -- A node may have stored the first route meanwhile.
      account = settings("routes", variable("fipple_account"))
      all = routes()
    end
  until not session:ready() or now_ms() > deadline or not has_gateway(all)
  if session:ready() then
    session:execute("playback", REORDER)
  end
  if session:ready() then
    session:hangup("NORMAL_TEMPORARY_FAILURE")
  end
end

-- Moves a callflow's call to the emergency extension. Returns false if there is no route: the
-- callflow then tries the account's ordinary trunks.
local function take_over(number, dial_string)
  for _, part in ipairs({ "name", "number" }) do
    if variable("emergency_caller_id_" .. part) == "" then
      local own = part == "number" and account.callback or variable("effective_caller_id_" .. part)
      session:setVariable("emergency_caller_id_" .. part, Inert[part](own))
    end
  end
  if variable("fipple_emergency_script") ~= "true" or not has_gateway(routes()) then
    session:setVariable("fipple_emergency_number", number)
    session:execute("lua", "fipple_alert.lua")
    session:setVariable("fipple_emergency_number", "")
    return false
  end
  session:setVariable("fipple_emergency_last_gateway", dial_string:match("sofia/gateway/([^/]+)"))
  session:setVariable("fipple_emergency_numbers", number)
  -- The hook would forget which phone has sent the caller here.
  session:setVariable("execute_on_blind_transfer_fipple", "")
  session:execute("transfer", number .. " XML fipple_phones")
  return true
end

if argv[1] == "dial" then
  dial()
elseif is_relayed then
  session:execute("multiset", "continue_on_fail=true call_timeout=86400")
  local route = { name = argv[2], result = "fipple_dns_0", attempts = 0 }
  local is_over = Gateway.find(route.name) and round({ route })
  session:hangup(is_over and "NORMAL_CLEARING" or "NORMAL_TEMPORARY_FAILURE")
end
return { take_over = take_over }
