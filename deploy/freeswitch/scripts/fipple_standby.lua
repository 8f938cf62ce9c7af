-- Adds an outside number to a ring group that is already ringing: through the next gateway if the
-- first one fails, or when its credit has arrived. fipple_legs.lua loads this file.
--
-- FreeSWITCH cannot add a leg to a running `bridge`. So the bridge gets a placeholder, a `pickup/`
-- leg. This script dials in its own thread, and the leg that answers replaces the placeholder.
--
-- For the switch itself:
--
--   luarun fipple_standby.lua dial <caller> <placeholder>
--   luarun fipple_standby.lua cancel <placeholder> <leg>
--
-- The caller's variables fipple_standby_<uuid> have what a placeholder is to dial, and for each leg
-- `dialing`, and then its report: see fipple_outside.lua.

-- The longest delay of a failover, and of the CANCEL after somebody else has answered.
local POLL_MS = 100

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local script, exists, now = Common.script, Common.exists, Common.now
local get, set = Common.variable_of, Common.set

-- One of the variables between a leg's brackets.
local function setting(leg, name)
  return leg:match("[%[,]" .. name .. "=([^,%]]*)")
end

local function seconds(leg, name)
  return tonumber(setting(leg, name) or "") or 0
end

-- Waits until a leg has ended. Returns its cause, whether to try the next gateway, and its report.
local function outcome(caller, placeholder, leg)
  local name = "fipple_standby_" .. setting(leg, "origination_uuid")
  if get(caller, name) == "" then
    script("fipple_outside.lua").abandon(leg)
    return "GATEWAY_DOWN", true
  end
  while get(caller, name) == "dialing" and exists(placeholder) do
    freeswitch.msleep(POLL_MS)
  end
  local report = get(caller, name)
  local cause = report:match("^%d+ (%S+)")
  return cause, cause and not script("fipple_dial.lua").is_final(leg, cause, report), report
end

-- Returns whether somebody has taken the call.
local function originate(caller, placeholder, leg, rings)
  local ringback = "uuid_ring_ready " .. placeholder
  local variables = table.concat({
    "ignore_early_media=true", "codec_string=^^:" .. Common.g711(),
    "originate_timeout=" .. rings + seconds(leg, "group_confirm_timeout"),
    "fipple_account=" .. get(caller, "fipple_account"),
    "fipple_call=" .. caller, "originator=" .. caller,
    "api_on_ring_standby=" .. ringback, "api_on_pre_answer_standby=" .. ringback,
    ("api_on_originate_cancel=luarun fipple_standby.lua cancel %s %s")
      :format(placeholder, setting(leg, "origination_uuid")),
  }, ",")
  -- Tabs separate the arguments, because the dial string has spaces.
  local arguments = ("^^\t{%s}%s\t&pickup(%s)"):format(variables, leg, placeholder)
  return api:execute("originate", arguments):sub(1, 3) == "+OK"
end

local function dial(caller, placeholder)
  local first, spares = get(caller, "fipple_standby_" .. placeholder):match("^([^|]*)(.*)$")
  set(caller, "fipple_standby_" .. placeholder, "")
  local timeout, delay = seconds(spares, "leg_timeout"), seconds(spares, "leg_delay_start")
  local report
  local Dial, begins, cause, tries_next = script("fipple_dial.lua"), now() + delay, nil, true
  if first ~= "" then
    cause, tries_next, report = outcome(caller, placeholder, first)
  end
  -- FreeSWITCH starts the placeholder's state machine when the member's delay is over.
  while api:execute("eval", "uuid:" .. placeholder .. " ${Channel-State}") == "CS_NONE" do
    freeswitch.msleep(POLL_MS)
  end
  local ends = math.min(begins, now()) + timeout
  local following = spares:gmatch("|%[(.-)%]([^|]*)")
  local redirect, spare, target = nil, following()
  while true do
    redirect = not redirect and Dial.redirect(target, report) or nil
    if not redirect then
      spare, target = following()
    end
    local rings = ends - now()
    if not (spare and tries_next and rings > 0 and exists(placeholder)) then
      break
    end
    -- Otherwise the node would try this gateway again when the group has stopped ringing.
    set(caller, "sip_invite_failure_status", "")
    local own = spare:gsub(",leg_delay_start=%d+", "")
      :gsub("^leg_timeout=%d+", "leg_timeout=" .. rings)
    local outside = Dial.legs_of(get(caller, "fipple_account"), get(caller, "fipple_places"))
    outside.waiting.caller = { ready = function() return exists(placeholder) end }
    own, cause = outside:add(target, own, false, caller)
    local leg = own and script("fipple_gateway.lua").leg(own, target, redirect)
    if not leg then
      tries_next, report = not Dial.is_final(spare, cause), nil
    elseif exists(placeholder) and originate(caller, placeholder, leg, rings) then
      return
    else
      cause, tries_next, report = outcome(caller, placeholder, leg)
    end
  end
  api:execute("uuid_kill", placeholder .. " " .. (cause or "NO_ANSWER"))
end

local function cancel(placeholder, leg)
  while exists(placeholder) and exists(leg) do
    freeswitch.msleep(POLL_MS)
  end
  -- The leg that replaces the placeholder gets its variables.
  if get(leg, "fipple_standby") == "" then
    api:execute("uuid_kill", leg .. " LOSE_RACE")
  end
end

if argv and (argv[0] or ""):find("fipple_standby.lua", 1, true) then
  local action = ({ dial = dial, cancel = cancel })[argv[1]]
  if action and argv[3] then
    action(argv[2], argv[3])
  end
  return
end

-- Returns the variables and the target of a placeholder. `first` is the leg that rings before it in
-- the same bridge, if any. `spares` are the node's dial strings, each after a |. `original` is the
-- one for `first`, which a redirect needs. An older fipple_legs.lua does not pass it.
return function(session, first, spares, original)
  spares = (original or spares:match("^|[^|]*")) .. spares
  local uuid = api:execute("create_uuid"):match("%S+")
  local number = spares:match("%]sofia/gateway/[^/]*/([^|]*)")
  session:setVariable("fipple_standby_" .. uuid, (first or "") .. spares)
  local variables = {
    "origination_uuid=" .. uuid, "fipple_standby=true",
    "leg_timeout=" .. seconds(spares, "leg_timeout") + seconds(spares, "group_confirm_timeout"),
    "leg_delay_start=" .. seconds(spares, "leg_delay_start"),
    ("api_on_originate_dial=luarun fipple_standby.lua dial %s %s"):format(session:get_uuid(), uuid),
  }
  -- `pickup` expects an inbound leg, and swaps the caller ID and the callee ID.
  for _, part in ipairs({ "name", "number" }) do
    local name = "origination_caller_id_" .. part
    variables[#variables + 1] = name .. "=" .. (setting(spares, name) or "")
    variables[#variables + 1] =
      ("execute_on_pickup_%s=set_profile_var callee_id_%s=%s"):format(part, part, number)
  end
  return table.concat(variables, ","), "pickup/" .. uuid
end
