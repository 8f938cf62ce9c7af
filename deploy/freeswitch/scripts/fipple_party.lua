-- Keeps track of who is at the far end of a leg, and shows that on the phone that talks to it.
--
-- FreeSWITCH's own display updates come from the caller profiles. Those are right after a plain
-- call, but queues, parking, pickup and loopbacks swap them. Their legs run this script with each
-- bridge. fipple_party_name and fipple_party_number have the truth.
--
--   Application: lua fipple_party.lua bridged
--          Runs when a bridge begins.
--   API: lua fipple_party.lua show <uuid>
--          Corrects the displays of a leg and of the one that it is bridged to.
--   API: lua fipple_party.lua version

local VERSION = "fipple_party 1"

-- The pauses before each correction. The first lets the switch's own update pass. mod_sofia drops
-- an update while another is under way, and sends none that changes nothing.
local PAUSES_MS = { 300, 900 }

-- Longer than another switch takes to tell of a transfer that crosses the last correction.
local CROSSING_MS = 1000

-- What the leg of a phone needs that is rung for another switch.
local FROM_DIRECTORY = { "fipple_party_name", "fipple_party_number", "hold_hangup_xfer_exten" }

-- Whether the switch copies a leg's X- headers to the legs that it dials. With "true", it also
-- relays those of an INFO.
local COPIES_HEADERS = "sip_copy_custom_headers"

local api = freeswitch.API()
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local get = Common.variable_of

local function set(leg, name, value)
  api:execute("uuid_setvar", leg .. " " .. name .. " " .. value)
end

-- A leg between switches learns from a SIP INFO who is behind it after a transfer there. Returns
-- the header that it receives and the one that it sends, or nil for other legs.
local function headers_of(leg)
  local caller, callee = "sip_info_h_X-fipple-caller", "sip_info_h_X-fipple-callee"
  if get(leg, "fipple_remote_phone") == "" then
    return nil
  elseif get(leg, "fipple_remote_leg") ~= "" then
    return caller, callee
  end
  return callee, caller
end

-- Returns the number and the name.
local function party_of(leg)
  local received = headers_of(leg)
  local number, name = (received and get(leg, received) or ""):match("^([%w+*#._-]+) ?(%x*)$")
  if number then
    return number, Common.from_hex(name)
  end
  return get(leg, "fipple_party_number"), get(leg, "fipple_party_name")
end

-- Calls action(viewer, number, name) for each party of a leg's bridge, with who they talk to. A
-- phone that was dialed for the other party keeps the caller ID that the callflow has chosen.
local function for_both(leg, action)
  local one, other = Common.beyond_loopback(leg), Common.beyond_loopback(get(leg, "bridge_to"))
  for viewer, shown in pairs(other ~= "" and { [one] = other, [other] = one } or {}) do
    local number, name = party_of(shown)
    if number ~= "" and get(viewer, "originating_leg_uuid") ~= shown then
      action(viewer, number, name)
    end
  end
end

local function tell_switch(viewer, number, name)
  local _, sent = headers_of(viewer)
  if sent then
    set(viewer, sent, number .. " " .. Common.to_hex(name))
    api:execute("uuid_send_info", viewer)
  end
end

-- The number that each leg has got last.
local displayed = {}

local function display(viewer, number, name)
  displayed[viewer] = number
  -- Names and extensions are none of a carrier's business.
  local is_phone = get(viewer, "fipple_device") .. get(viewer, "fipple_called_account") ~= ""
  if is_phone or headers_of(viewer) then
    name = name ~= "" and name:gsub("|", " ") or number
    api:execute("uuid_display", viewer .. " " .. name .. "|" .. number)
  end
end

-- A switch in the middle of a call passes on what the others tell each other, but to nobody else.
local function relay(leg, is_wanted)
  if is_wanted or get(leg, COPIES_HEADERS) == "true" then
    set(leg, COPIES_HEADERS, tostring(is_wanted))
  end
end

local function follow_links(leg, peer)
  -- If this switch records the call, the earlier one must not seem to.
  local is_middle = headers_of(leg) and headers_of(peer) and get(leg, "fipple_record_rule") == ""
  for _, own in ipairs({ leg, peer }) do
    if headers_of(own) then
      set(own, "sip_ignore_remote_cid", "")
      relay(own, is_middle or false)
    end
  end
end

local function show(leg)
  for_both(leg, tell_switch)
  for _, ms in ipairs(PAUSES_MS) do
    freeswitch.msleep(ms)
    follow_links(leg, get(leg, "bridge_to"))
    for_both(leg, display)
  end
  freeswitch.msleep(CROSSING_MS)
  for_both(leg, function(viewer, number, name)
    if displayed[viewer] ~= number then
      display(viewer, number, name)
    end
  end)
end

-- Whether fipple_record.lua will record a new leg's conversation, here or at an earlier switch. The
-- next switch has to know before it connects anybody.
local function will_be_recorded(leg)
  local caller, hook = get(leg, "originating_leg_uuid"), "execute_on_pre_bridge_fipple"
  local hooks = get(leg, hook) .. get(caller, hook) .. get(caller, hook .. "_follow")
  return hooks:find(" start ", 1, true)
    or headers_of(caller) and get(caller, "sip_info_h_X-fipple-recorded") ~= ""
end

local Party = {}

-- Prepares a new leg to another switch, or the leg that rings the phone `login` there.
function Party.link(login)
  local uuid = session:get_uuid()
  Common.follow_party(uuid)
  if login then
    for _, name in ipairs(FROM_DIRECTORY) do
      session:setVariable(name, api:execute("user_data", login .. " var " .. name))
    end
    return
  end
  local call = session:getVariable("fipple_origin") or session:getVariable("fipple_call") or uuid
  session:setVariable("fipple_remote_phone", Common.variable("sip_h_X-fipple-phone"))
  local recorded = will_be_recorded(uuid) and " recorded" or ""
  session:setVariable("sip_h_X-fipple-leg", uuid .. " " .. call .. recorded)
  -- If this leg is transferred, phones and carriers must not get its ticket.
  session:setVariable(COPIES_HEADERS, "false")
  -- While the phone rings, the other switch calls it "Outbound Call".
  session:setVariable("sip_ignore_remote_cid", "true")
  -- Without a caller's codec it would be Opus, with which FreeSWITCH loses the DTMF that it relays.
  session:setVariable("codec_string", session:getVariable("codec_string") or "G722,PCMU,PCMA")
end

-- Whether a leg to another switch leads to somebody else than the phone that it was dialed for.
function Party.has_changed(leg)
  return get(leg, "fipple_dialed_device") ~= ""
    or get(leg, "fipple_remote_leg") == "" and party_of(leg) ~= get(leg, "fipple_party_number")
end

-- Makes a leg between switches that is being transferred stand for whoever is behind it now.
function Party.adopt()
  relay(session:get_uuid(), false)
  local number, name = party_of(session:get_uuid())
  if number ~= Common.variable("fipple_party_number") then
    session:setVariable("fipple_party_number", number)
    session:setVariable("fipple_party_name", (name:gsub("[$%c]", "")))
    local device = session:getVariable("fipple_device")
    if device then
      session:setVariable("fipple_dialed_device", device)
      session:setVariable("fipple_device", "")
    end
  end
end

local command = argv and argv[1]
if command == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif command == "show" then
  show(argv[2])
elseif command == "bridged" then
  -- The other leg's profile may be swapped now too.
  Common.follow_party(Common.variable("bridge_to"))
  api:execute("bgapi", "lua fipple_party.lua show " .. session:get_uuid())
else
  return Party
end
