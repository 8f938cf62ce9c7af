-- Takes a call that fipple_home.lua has carried here from another switch.
--
--   Dialplan: lua fipple_host.lua
--
-- A signature proves the account, and no more: a branch may have been broken into. So every word
-- has to name something of that account.

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Home, variable = Common.script("fipple_home.lua"), Common.variable
local Inert = Common.script("fipple_inert.lua")

local function take_header(name)
  local value = variable("sip_h_X-fipple-" .. name)
  session:setVariable("sip_h_X-fipple-" .. name, "")
  return value
end

local account, features, words = Home.open(take_header("home"))

local function set(variables)
  for name, value in pairs(variables) do
    session:setVariable(name, value)
  end
end

-- What stands before an @ and the account's realm; nil for anything else.
local function user_of(address)
  local user, realm = (address or ""):match("^([%w+*._-]+)@(.+)$")
  return realm == features.realm[1] and user or nil
end

local function follow_recording(rule, paused)
  local seconds, announcement, most = rule:match("^(%d+) start %- (%S+) ?(%d*)$")
  if seconds then
    local path = ("%s/fipple/%s/recordings/%s-1")
      :format(variable("recordings_dir"), account, session:get_uuid())
    -- The account's own announcement is a file of the other switch.
    announcement = announcement:match("^%w[%w_/-]*%.wav$") or announcement == "-" and "-"
      or "misc/call_monitoring_blurb.wav"
    local hook = { "lua fipple_record.lua", path, seconds, "start -", announcement, most }
    set({
      execute_on_pre_bridge_fipple_follow = table.concat(hook, " "),
      fipple_record_paused = paused ~= "" and "true" or "",
    })
  end
end

-- Makes this leg stand for the caller, as one that rings a phone for another switch does. Returns
-- the words of the service.
local function adopt()
  local function next_word() return table.remove(words, 1) or "" end
  local language = next_word()
  local rule = next_word()
  follow_recording(rule, next_word())
  local leg, call = take_header("leg"):match("^([%w.-]+) ([%w.-]+)")
  set({
    fipple_hosted = "true", fipple_account = account, fipple_called_account = account,
    fipple_remote_phone = Inert.token(take_header("phone")), fipple_remote_leg = leg or "",
    fipple_origin = call or "", fipple_party_name = Inert.name(variable("caller_id_name")),
    fipple_party_number = Inert.number(variable("caller_id_number")),
    force_transfer_context = "fipple_switches", hangup_after_bridge = "true",
    execute_on_blind_transfer_fipple = "lua fipple_arrival.lua",
    api_on_sip_extra_headers_record = "lua fipple_record.lua yield " .. session:get_uuid(),
    -- The other switch takes silence for an outage.
    send_silence_when_idle = "-1",
  })
  local prompts = variable("sounds_dir") .. (language:match("^/[%w/_-]+$") or "/-")
  if api:execute("file_exists", prompts) == "true" then
    set({ sound_prefix = prompts })
  end
  if features.music[1] then
    set({ hold_music = features.music[1] })
  end
  return words
end

local function answer()
  session:execute("answer")
  Home.watch(session:get_uuid())
end

-- The caller continues in the callflow, unless somebody has taken them.
local function run(script)
  answer()
  session:execute("lua", script)
  if session:ready() then
    -- A leg that ends the moment it is answered would look like an outage.
    session:execute("sleep", "500")
    session:hangup(Home.GIVEN_BACK)
  end
end

local services = {}

function services.conference()
  local argument, seats = adopt()[1] or "", words[2] or ""
  local room, flags = argument:match("^([%w_-]+)@[%w_-]+(.*)$")
  if room and room:sub(1, #account + 1) == account .. "-"
    and (flags == "" or flags:find("^%+flags{[%l|-]+}$")) then
    if seats:find("^%d+$") then
      session:execute("limit", ("hash fipple_conferences %s %s !USER_BUSY"):format(room, seats))
    end
    for index, name in ipairs(Home.ROOM_VARIABLES or {}) do
      -- A file's path is that on the other switch.
      local value = words[2 + index] or ""
      if value == "none" or value:find("^silence_stream://%d+$") then
        session:setVariable(name, value)
      end
    end
    if session:ready() then
      answer()
      Common.script("fipple_prompts.lua").confer(argument, account, features)
    end
    return true
  end
end

function services.queue()
  local name, waited_ms = adopt()[1] or "", tonumber(words[2] or "")
  if features.queue[name] and waited_ms then
    set({
      fipple_queue_waited_ms = words[2], fipple_queue_label = words[3] or "",
      fipple_queue_caller_name = words[4] or "", fipple_queue_caller_number = words[5] or "",
      fipple_queue_priority = words[6] or "", fipple_queue_callback = words[7] or "",
    })
    run("fipple_queue.lua enter " .. name)
    return true
  end
end

function services.park()
  local lot, phone = adopt()[1], words[5]
  local rest = table.concat(words, " ", 2)
  if user_of(lot) == "park" and (not phone or user_of(phone)) and rest:find("^[%w+@._ -]+$") then
    run("fipple_park.lua keep " .. lot .. " " .. rest)
    return true
  end
end

function services.pickup()
  local lamps = {}
  set({ fipple_picker_user = (adopt()[1] or ""):match("^[%w_.-]+$") or "" })
  for _, lamp in ipairs(Common.words(words[2] or "")) do
    lamps[#lamps + 1] = user_of(lamp) and lamp or nil
  end
  session:execute("lua", "fipple_pickup.lua " .. table.concat(lamps, " "))
  if session:ready() then
    session:hangup("UNALLOCATED_NUMBER")
  end
  return true
end

function services.trunk()
  return Common.script("fipple_trunk.lua").dial(features, words)
end

function services.emergency()
  return Common.script("fipple_trunk.lua").dial_emergency(features, words)
end

function services.lamps()
  set({ process_cdr = "false" })
  Common.script("fipple_presence.lua").receive(account, words)
  session:hangup("NORMAL_CLEARING")
  return true
end

local service = account and services[table.remove(words, 1)]
if not (service and service()) then
  set({ process_cdr = "false" })
  session:hangup("SERVICE_UNAVAILABLE")
end
