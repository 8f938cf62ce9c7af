-- Carries calls to another switch of their account: to the home switch of its conferences, queues
-- and parking lots, or to the one where a phone rings. fipple_host.lua takes them there. The
-- scripts of those features load this file.
--
--   API: lua fipple_home.lua watch <leg> <packets> <silent looks> [<caller>]
--          Ends a carried call that waits, if the other switch has fallen silent. SIP would take 90
--          seconds to notice.
--
-- The header X-fipple-home is <account>/<signature>/<service>/<word>/... A switch has only the keys
-- of the accounts that it may serve.

-- The other switch answers at once. This allows for two lost INVITEs.
local ANSWER_SECONDS = 4

-- For so long after that has failed, calls do not wait for the same switch again.
local AWAY_SECONDS = 10

local LOOK_SECONDS, SILENT_LOOKS_MAX = 2, 3

-- Same in Rust: tests/fixtures/rules.
local SESSION_TIMER = "sofia_session_timeout=90"

local SILENT = { RECOVERY_ON_TIMER_EXPIRE = true, NO_ANSWER = true, ALLOTTED_TIMEOUT = true }
local LOST = {
  MEDIA_TIMEOUT = true, RECOVERY_ON_TIMER_EXPIRE = true, SYSTEM_SHUTDOWN = true,
  NORMAL_TEMPORARY_FAILURE = true, NETWORK_OUT_OF_ORDER = true, DESTINATION_OUT_OF_ORDER = true,
}

-- What would record the caller's wait here. The other switch records the conversation instead.
local RECORDING_HOOKS = { "execute_on_pre_bridge_fipple", "execute_on_pre_bridge_fipple_follow" }

-- The caller has it once the other switch has connected somebody.
local CONNECTED = "fipple_home_connected"

-- On a leg that carries a phone's call to a queue: its device, the number that it has dialed, and
-- its last finished step.
local CONSULTATION = "fipple_consultation"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local variable, get = Common.variable, Common.variable_of

-- With this cause, the other switch lets the caller continue in the callflow.
local Home = { GIVEN_BACK = "NUMBER_CHANGED" }

-- What a step sets for a room that has only a name.
Home.ROOM_VARIABLES = {
  "conference_controls", "conference_enter_sound", "conference_exit_sound", "conference_moh_sound",
}

local function signature(key, text)
  return api:execute("md5", key .. ":" .. text .. ":" .. key):match("^%x+") or ""
end

function Home.mark_away(switch)
  Common.claim("fippleaway/" .. switch, AWAY_SECONDS)
end

-- A leg that asks a switch for a service: its variables and its target. Returns nil if that switch
-- cannot be reached. `label` ends the called name, by which nodes pair the legs on both switches.
function Home.leg(account, features, switch, words, label)
  if not features.keys[1] or Common.hash("select", "fippleaway", switch) == "1" then
    return nil
  end
  local escaped = {}
  for index, word in ipairs(words) do
    escaped[index] = Common.escape(word)
  end
  local request = table.concat(escaped, "/")
  local variables = ("%s,sip_h_X-fipple-home=%s/%s/%s")
    :format(SESSION_TIMER, account, signature(features.keys[1], request), request)
  -- The overload limit lets this name pass.
  local name = words[1] == "emergency" and "fipple~emergency" or "fipple~home" .. (label or "")
  local address = features.address[switch]
  if address then
    return variables, ("sofia/%s/%s@%s"):format(Common.trunk_profile(address[1]), name, address[1])
  end
  local tied = api:execute("lua", ("fipple_ties.lua dial %s %s a=b"):format(name, switch))
  local tie, target = tied:match("^{a=b(.-)}(sofia/.*)$")
  return tie and variables .. tie, target
end

-- A leg to the first switch with this gateway that is not `skipped`: its variables, its target and
-- the switch. Returns nil if the call has to use the gateway here.
function Home.trunk_leg(owner, gateway, words, skipped)
  local features = Common.script("fipple_account.lua").read(owner)
  -- A standby that has taken the registration over.
  if api:execute("sofia", "xmlstatus gateway " .. gateway):find("<state>REGED<", 1, true) then
    return nil
  end
  for _, switch in ipairs(features.trunk[gateway] or {}) do
    if not skipped[switch] then
      local variables, target = Home.leg(owner, features, switch, words)
      if variables then
        return variables .. ",fipple_gateway=" .. gateway, target, switch
      end
    end
  end
end

-- A header's account, its features and the words; nil unless one of its switches has signed it.
function Home.open(header)
  local account, signed, request = header:match("^([%w_-]+)/(%x+)/(.+)$")
  local features = Common.script("fipple_account.lua").read(account or "")
  for _, key in ipairs(features.keys) do
    if signature(key, request) == signed then
      local words = {}
      for word in (request .. "/"):gmatch("(.-)/") do
        words[#words + 1] = Common.unescape(word)
      end
      return account, features, words
    end
  end
end

function Home.watch(leg, caller, packets, silent)
  local command = { "lua fipple_home.lua watch", leg, packets or 0, silent or 0, caller }
  api:execute("sched_api", "+" .. LOOK_SECONDS .. " none " .. table.concat(command, " "))
end

local function look(leg, before, silent, caller)
  if not Common.exists(leg) then
    return
  elseif get(leg, caller and "sip_info_h_X-fipple-callee" or "bridge_to") ~= "" then
    -- A conversation should outlast a short outage.
    return caller and Common.set(caller, CONNECTED, "true")
  end
  api:execute("uuid_set_media_stats", leg)
  local packets = get(leg, "rtp_audio_in_media_packet_count")
  silent = packets == before and tonumber(silent) + 1 or 0
  if silent < SILENT_LOOKS_MAX then
    Home.watch(leg, caller, packets ~= "" and packets or nil, silent)
  else
    Common.set(leg, "fipple_lost", "true")
    api:execute("uuid_kill", leg .. " MEDIA_TIMEOUT")
  end
end

-- Bridges the caller with these variables set, and restores them. Returns whether the other switch
-- has answered, and the cause with which the leg has ended.
local function bridge(dial_string)
  local settings = {
    continue_on_fail = "true", hangup_after_bridge = "", bridge_hangup_cause = "", ringback = "",
    transfer_ringback = "", bridge_early_media = "", progress_timeout = "",
    fail_on_single_reject = "", bridge_generate_comfort_noise = "true",
  }
  for _, hook in ipairs(RECORDING_HOOKS) do
    settings[hook] = ""
  end
  local saved = {}
  for name, value in pairs(settings) do
    saved[name] = variable(name)
    session:setVariable(name, value)
  end
  session:setVariable(CONNECTED, "")
  session:execute("bridge", dial_string)
  local result, cause = variable("originate_disposition"), variable("bridge_hangup_cause")
  for name, value in pairs(saved) do
    session:setVariable(name, value)
  end
  -- The callflow has dialed nobody.
  session:setVariable("originate_disposition", "")
  session:setVariable("sip_invite_failure_status", "")
  return result == "SUCCESS", result == "SUCCESS" and cause or result
end

local function carry_to(account, features, switch, service, words)
  local language = variable("sound_prefix"):sub(#variable("sounds_dir") + 1)
  local rule = variable("execute_on_pre_bridge_fipple_follow"):match("%.lua %S+ (.*)$") or ""
  local request = { service, language, rule, variable("fipple_record_paused") }
  for _, word in ipairs(words) do
    request[#request + 1] = word
  end
  local leg, dialed = api:execute("create_uuid"):match("%S+"), variable("destination_number")
  local own, target = Home.leg(account, features, switch, request, "." .. leg:sub(-12))
  if not own then
    return false
  end
  dialed = dialed:match("^[%w+*#._-]+$") or service
  local variables = {
    own, "origination_uuid=" .. leg, "originate_timeout=" .. ANSWER_SECONDS,
    "ignore_early_media=true,media_mix_inbound_outbound_codecs=true,codec_string='PCMU,PCMA'",
    "sdp_m_per_ptime=false,force_transfer_context=fipple_phones,fipple_home=" .. switch,
    "origination_callee_id_name=" .. dialed, "origination_callee_id_number=" .. dialed,
    "sip_h_X-fipple-phone=home,execute_on_originate_fipple_link=lua fipple_legs.lua link",
    "execute_on_blind_transfer_fipple=lua fipple_arrival.lua",
  }
  local Inert = Common.script("fipple_inert.lua")
  for _, part in ipairs({ "name", "number" }) do
    local shown = Inert[part](variable("fipple_party_" .. part))
    if shown ~= "" then
      variables[#variables + 1] = "origination_caller_id_" .. part .. "=" .. shown
    end
  end
  if service == "queue" and variable("fipple_device") ~= "" then
    local consultation = { variable("fipple_device"), dialed, variable("fipple_place") }
    variables[#variables + 1] = Inert.assignment(CONSULTATION, table.concat(consultation, " "))
  end
  variables[#variables + 1] =
    ("api_on_answer_fipple=lua fipple_home.lua watch %s - 0 %s"):format(leg, session:get_uuid())
  Common.follow_party(session:get_uuid())
  return bridge("[" .. table.concat(variables, ",") .. "]" .. target)
end

-- The account of this channel and its features. A call that was carried here has no homes or sites.
function Home.account()
  local account = variable("fipple_account")
  account = account ~= "" and account or variable("fipple_called_account")
  local features = Common.script("fipple_account.lua").read(account)
  if variable("fipple_hosted") ~= "" then
    features.homes, features.sites = {}, {}
  end
  return account, features
end

-- Offers this channel to the switches in turn. `words` is a function, because a wait gets longer.
-- Returns the cause with which the service has ended there, or nil if the call has to stay here.
function Home.carry(account, features, switches, service, words)
  for _, switch in ipairs(switches) do
    local was_answered, cause = carry_to(account, features, switch, service, words())
    local is_lost = was_answered and LOST[cause] and variable(CONNECTED) == ""
    local is_refused = cause == "USER_BUSY" or cause == Home.GIVEN_BACK
    if not session:ready() or is_refused or was_answered and not is_lost then
      return cause or ""
    elseif is_lost or SILENT[cause] then
      Home.mark_away(switch)
    end
    freeswitch.consoleLog(service == "pickup" and "DEBUG" or "WARNING",
      ("fipple: switch %s does not take a call for a %s: %s\n")
      :format(switch, service, cause or "it cannot be reached"))
  end
end

-- The same for a service that connects two parties. Returns whether the call has been there.
function Home.connect(...)
  local cause = Home.carry(...)
  if cause and cause ~= Home.GIVEN_BACK and session:ready() then
    session:hangup("NORMAL_CLEARING")
  end
  return cause ~= nil
end

-- Runs on a carried leg that is bridged anew. If an attended transfer has put somebody else behind
-- it while it waits in a queue, that caller enters the queue in their own right: the other switch
-- would offer them no callback, and no callflow would continue after the wait.
---@return boolean has_left whether the caller has left the bridge
function Home.requeue()
  local device, dialed, place = variable(CONSULTATION):match("^(%S+) (%S+) ?(%S*)$")
  local is_waiting = variable("sip_info_h_X-fipple-callee") == ""
  if not (device and is_waiting and variable("transfer_disposition") == "bridge") then
    return false
  end
  local caller = variable("bridge_to")
  -- The wait at the other switch then counts as moved, and not as abandoned.
  session:setVariable("sip_reason", 'SIP;cause=601;text="ATTENDED_TRANSFER"')
  Common.set(caller, "fipple_transferor", device)
  Common.set(caller, "fipple_carried_place", place)
  api:execute("bgapi", "uuid_transfer " .. caller .. " " .. dialed)
  return true
end

-- Runs a callflow's `conference`. A room that is in use here, since an outage, stays here.
function Home.confer(argument)
  local account, features = Home.account()
  local room = argument:match("^[^@]*")
  local is_here = not features.homes[1]
    or api:execute("conference", room .. " list count"):find("^[1-9]")
  local words = { argument, variable("fipple_seats") }
  for _, name in ipairs(Home.ROOM_VARIABLES) do
    words[#words + 1] = variable(name)
  end
  local cause = not is_here and Home.carry(account, features, features.homes, "conference",
    function() return words end)
  if not cause then
    Common.script("fipple_prompts.lua").confer(argument, account, features)
  elseif cause == "USER_BUSY" then
    session:hangup(cause)
  end
end

if argv[0] == "fipple_home.lua" and argv[1] == "watch" then
  look(argv[2], argv[3], argv[4], argv[5])
end
return Home
