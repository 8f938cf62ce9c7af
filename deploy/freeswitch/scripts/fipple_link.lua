-- The legs between two switches. A transfer at one switch changes who is behind such a leg, and the
-- other one learns that from a SIP INFO. Other scripts load this file as a library.
--
--   API: luarun fipple_link.lua pass_on <uuid>
--          Runs when such a leg gets headers while it is bridged to another one.

-- What the leg of a phone needs that is rung for another switch.
local FROM_DIRECTORY = {
  "fipple_party_name", "fipple_party_number", "hold_hangup_xfer_exten", "fipple_own_hold",
  "fipple_prefers_opus", "update_ignore_ua",
}

-- The header with which a switch tells the next one that it records the conversation.
local RECORDED = "sip_info_h_X-fipple-recorded"

-- The header that goes the other way, to a switch that has picked up such a conversation. It has
-- the UUID of the leg that is recorded.
local RECORDED_BEYOND = "sip_info_h_X-fipple-recorded-beyond"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local get, set = Common.variable_of, Common.set

-- The header that a leg between switches receives, and the one that it sends; nil for other legs.
local function headers_of(leg)
  local caller, callee = "sip_info_h_X-fipple-caller", "sip_info_h_X-fipple-callee"
  if get(leg, "fipple_remote_phone") == "" then
    return nil
  elseif get(leg, "fipple_remote_leg") ~= "" then
    return caller, callee
  end
  return callee, caller
end

local function header_for(number, name)
  return number .. " " .. Common.to_hex(name)
end

-- Whether fipple_record.lua will record a new leg's conversation, here or at an earlier switch. The
-- next switch has to know before it connects anybody.
local function will_be_recorded(leg)
  local caller = get(leg, "originating_leg_uuid") .. get(leg, "fipple_offer")
  local hook = "execute_on_pre_bridge_fipple"
  local hooks = get(leg, hook) .. get(caller, hook) .. get(caller, hook .. "_follow")
  return hooks:find(" start ", 1, true)
    or headers_of(caller) and get(caller, RECORDED) ~= ""
end

local Link = {}

function Link.is_link(leg)
  return headers_of(leg) ~= nil
end

-- The number and the name of whoever is at the far end of any leg.
function Link.party_of(leg)
  local received = headers_of(leg)
  local number, name = (received and get(leg, received) or ""):match("^([%w+*#._-]+) ?(%x*)$")
  if number then
    return number, Common.from_hex(name)
  end
  number, name = get(leg, "fipple_party_number"), get(leg, "fipple_party_name")
  -- A withheld number is "anonymous" here, and so matches no contact.
  local known, contact = get(leg, "fipple_party_contact"):match("^(%S+) (.+)")
  return number, known == number and name ~= "Anonymous" and contact or name
end

-- Tells the switch behind a leg, if there is one, who it talks to.
function Link.tell(leg, number, name)
  local _, sent = headers_of(leg)
  if sent then
    set(leg, sent, header_for(number, name))
    api:execute("uuid_send_info", leg)
  end
end

-- A switch in the middle of a call passes on what the others tell each other. FreeSWITCH's own
-- relay would keep the headers' names, which is wrong if this switch has dialed both legs.
local function pass_on(leg)
  local peer, number, name = get(leg, "bridge_to"), Link.party_of(leg)
  local _, sent = headers_of(peer)
  if not sent or number == "" then
    return
  end
  -- If this switch records the call, the earlier one must not seem to.
  local has_begun = get(leg, "fipple_remote_leg") ~= "" and get(leg, RECORDED) ~= ""
    and get(leg, "fipple_record_rule") == ""
    and get(peer, "fipple_remote_leg") == "" and get(peer, RECORDED) == ""
  if has_begun then
    set(peer, RECORDED, "true")
  end
  local is_picked_up = get(leg, RECORDED) ~= "" and get(leg, "fipple_remote_leg") ~= ""
    and get(peer, "fipple_hosted") ~= "" and get(peer, RECORDED) .. get(peer, RECORDED_BEYOND) == ""
  if is_picked_up then
    set(peer, RECORDED_BEYOND, get(leg, "fipple_remote_leg"))
  end
  if has_begun or is_picked_up or get(peer, sent) ~= header_for(number, name) then
    Link.tell(peer, number, name)
  end
end

-- Lets the legs of a bridge follow what other switches tell them from now on.
function Link.follow(leg, peer)
  for own, other in pairs({ [leg] = peer, [peer] = leg }) do
    if headers_of(own) then
      set(own, "sip_ignore_remote_cid", "false")
    end
    if headers_of(own) and headers_of(other) then
      set(own, "api_on_sip_extra_headers", "luarun fipple_link.lua pass_on " .. own)
      pass_on(own)
    end
  end
end

-- Prepares a new leg to another switch, or the leg that rings the phone `login` there.
function Link.prepare(login)
  local uuid = session:get_uuid()
  Common.follow_party(uuid)
  if login then
    api:execute("luarun", "fipple_hold.lua follow " .. uuid)
    -- If the caller was replaced while the phone rang, the other switch corrects the display right
    -- after `Link.tell`. That is before `Link.follow` runs here, and mod_sofia repeats no update.
    local link = Common.variable("originating_leg_uuid")
    set(link, "api_on_sip_extra_headers_display",
      ("uuid_setvar %s sip_ignore_remote_cid false"):format(link))
    for _, name in ipairs(FROM_DIRECTORY) do
      session:setVariable(name, api:execute("user_data", login .. " var " .. name))
    end
    if session:getVariable("fipple_prefers_opus")
      or Common.variable("originator_codec"):find("opus", 1, true) then
      Common.script("fipple_offer.lua").to_phone()
    end
    return
  end
  local call = session:getVariable("fipple_origin") or session:getVariable("fipple_call") or uuid
  session:setVariable("fipple_remote_phone", Common.variable("sip_h_X-fipple-phone"))
  local recorded = will_be_recorded(uuid) and " recorded" or ""
  session:setVariable("sip_h_X-fipple-leg", uuid .. " " .. call .. recorded)
  session:setVariable("sip_h_X-fipple-offer", session:getVariable("fipple_offer") and "1" or "")
  -- If this leg is transferred, phones and carriers must not get its ticket.
  session:setVariable("sip_copy_custom_headers", "false")
  session:setVariable("sip_h_X-FS-Support", Common.FS_SUPPORT)
  -- While the phone rings, the other switch calls it "Outbound Call". `Link.follow` ends this.
  session:setVariable("sip_ignore_remote_cid", "true")
  -- Two switches would agree on stereo Opus, whose channels add up to twice the volume.
  session:setVariable("originator_codec", (Common.variable("originator_codec"):gsub("@2c", "@1c")))
  -- Without a caller's codec it would be Opus, with which FreeSWITCH loses the DTMF that it relays.
  session:setVariable("codec_string", session:getVariable("codec_string") or "G722,PCMU,PCMA")
end

-- Whether a leg to another switch leads to somebody else than the phone that it was dialed for.
function Link.has_changed(leg)
  return get(leg, "fipple_dialed_device") ~= ""
    or get(leg, "fipple_remote_leg") == "" and Link.party_of(leg) ~= get(leg, "fipple_party_number")
end

-- Makes a leg between switches that is being transferred stand for whoever is behind it now.
function Link.adopt()
  local number, name = Link.party_of(session:get_uuid())
  if number ~= Common.variable("fipple_party_number") then
    local Inert = Common.script("fipple_inert.lua")
    session:setVariable("fipple_party_number", Inert.number(number))
    session:setVariable("fipple_party_name", Inert.name(name))
    local device = session:getVariable("fipple_device")
    if device then
      session:setVariable("fipple_dialed_device", device)
      session:setVariable("fipple_device", "")
    end
  end
end

if argv and argv[1] == "pass_on" then
  pass_on(argv[2])
end
return Link
