-- Prepares a leg's first SDP exchange, if it may involve Opus or the caller has sent no SDP.
-- Other scripts load this file before the caller has media.
--
--   Application: lua fipple_offer.lua phone
--          Runs on a new leg to a phone before its INVITE.
--   Application: lua fipple_offer.lua widen
--          The same if that phone has refused an offer, and so may lack G.711.

-- The payload type of DTMF at 8 kHz, and the first one that FreeSWITCH gives to anything else.
local DTMF_PAYLOAD, FIRST_PAYLOAD = 101, 102

-- Enough for a 200 that is lost three times.
local ACK_WAIT_MS, POLL_MS = 5000, 20

-- These applications never start early media, or leave that to the called party.
local WITHOUT_MEDIA = {
  answer = true, bridge = true, conference_set_auto_outcall = true, eval = true, export = true,
  hangup = true, limit = true, log = true, mkdir = true, multiset = true, park = true,
  redirect = true, respond = true, ring_ready = true, sched_hangup = true, set = true,
  set_profile_var = true, sleep = true, transfer = true, unset = true,
}

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local variable = Common.variable

local Offer = {}

-- FreeSWITCH would relay the duration of a digit without converting it from 48 kHz.
local function shorten_digits()
  session:setVariable("rtp_manual_rtp_bugs", "IGNORE_DTMF_DURATION")
end

-- The codecs of an `ep_codec_string`, such as mod_opus.opus@48000h@20i@2c. FreeSWITCH copies names
-- and parameters into it from the peer's SDP, so anything else is dropped.
---@param listed string
---@return string[]
function Offer.codecs(listed)
  local codecs = {}
  for entry in listed:gmatch("[^,]+") do
    codecs[#codecs + 1] = entry:match("^[^~]*"):match("^[%w_]+%.[%w@.-]+$")
  end
  return codecs
end

-- Sets the order for an answer that cannot wait for the called party's codec.
---@param names table<string, boolean> the codecs that go first
local function prefer(names)
  local first, rest = {}, {}
  for _, codec in ipairs(Offer.codecs(variable("ep_codec_string"))) do
    table.insert(names[codec:match("(%w+)@")] and first or rest, codec)
  end
  if first[1] then
    first[#first + 1] = rest[1] and table.concat(rest, ",")
    session:setVariable("codec_string", table.concat(first, ","))
    session:setVariable("rtp_codec_negotiation", "greedy")
  end
end

-- The 200 to a late offer always has the local address and UDP in its Contact. Behind NAT, or with
-- another transport, the ACK finds the switch only through a Record-Route.
local function record_route()
  local transport, peer = variable("sip_via_protocol"), variable("sip_network_ip")
  local own, port = variable("sofia_profile_url"):match("@(.+):(%d+)$")
  local networks = variable("fipple_managed") == "true" and " fipple_local" or " rfc1918.auto"
  local is_local = peer:find("^127%.") or peer:find(":")
    or api:execute("acl", peer .. networks) == "true"
  local host = is_local and own or variable("sip_local_network_addr")
  if transport == "tls" then
    port = api:execute("sofia", "xmlstatus profile " .. variable("sofia_profile_name"))
      :match("<tls%-url>[^<]*:(%d+)")
  end
  if port and not transport:find("^ws") and (host ~= own or transport ~= "udp") then
    -- Sofia then no longer copies the proxies' entries.
    local proxies = variable("sip_invite_route_uri"):gsub("^.", ",%0")
    session:setVariable("sip_rh_Record-Route",
      ("<sip:%s:%s;transport=%s;lr>%s"):format(host, port, transport, proxies))
  end
end

---@param application string the next one to run
---@param is_for_pstn boolean? whether the call is sure to go to a trunk
function Offer.prepare(application, is_for_pstn)
  if variable("endpoint_disposition") == "RECEIVED_NOSDP" then
    if variable("fipple_late_offer") == "" then
      session:setVariable("fipple_late_offer", "true")
      record_route()
      -- Sofia would answer its re-INVITEs without mod_sofia. A caller takes this from each new leg.
      session:setVariable("sip_enable_soa", "false")
      session:setVariable("export_vars", "sip_enable_soa," .. variable("export_vars"))
    end
    -- The called party has to choose first, and any caller has G.711.
    session:setVariable("codec_string", (Common.g711():gsub(":", ",")))
    -- Early media would make mod_sofia hang up.
    if not WITHOUT_MEDIA[application] then
      session:answer()
    end
    return
  end
  local has_opus = variable("ep_codec_string"):find("opus", 1, true)
  if has_opus then
    shorten_digits()
  end
  if has_opus and variable("fipple_prefers_opus") ~= "" then
    session:setVariable("inherit_codec", "false")
    prefer({ opus = true })
  else
    prefer({ PCMU = true, PCMA = true, G722 = not is_for_pstn })
  end
end

-- Has another call with a late offer answer itself. mod_sofia deadlocks if a different thread does
-- that, as `intercept` would. Returns false if it is still not safe.
---@param caller string
---@return boolean
function Offer.answer_other(caller)
  for poll = 1, ACK_WAIT_MS / POLL_MS do
    if Common.variable_of(caller, "endpoint_disposition") ~= "RECEIVED_NOSDP" then
      return true
    elseif poll == 1 then
      api:execute("uuid_transfer", caller .. " answer,park inline")
    end
    freeswitch.msleep(POLL_MS)
  end
  return false
end

function Offer.to_phone()
  if variable("fipple_prefers_opus") ~= "" then
    local others = session:getVariable("originator_codec") or "G722,PCMU,PCMA"
    session:setVariable("originator_codec", "OPUS," .. others:gsub("mod_opus[^,]*,?", ""))
  end
  shorten_digits()
  if variable("sip_enable_soa") == "false" then
    -- Nothing would merge the two lines for one payload type.
    return
  end
  -- FreeSWITCH offers DTMF at both clock rates, but receives only the payload type for 8 kHz. So
  -- the other one is renamed. It is the first free one, and Opus keeps the caller's.
  local opus = tonumber(variable("switch_m_sdp"):lower():match("(%d+) opus/") or FIRST_PAYLOAD)
  local taken = (opus == DTMF_PAYLOAD or opus == FIRST_PAYLOAD) and 1 or 0
  session:setVariable("rtp_append_audio_sdp",
    ("a=rtpmap:%d unused/48000"):format(FIRST_PAYLOAD + taken))
  session:setVariable("api_on_answer_fipple_offer",
    "uuid_setvar " .. session:get_uuid() .. " rtp_append_audio_sdp")
end

-- Without Opus, because a phone that only wants SRTP would choose it.
local function widen()
  local own, more = variable("codec_string"), variable("global_codec_prefs"):gsub("OPUS[^,]*,?", "")
  if own ~= "" then
    session:setVariable("codec_string", own .. "," .. more)
  end
end

if argv and argv[1] == "phone" then
  Offer.to_phone()
elseif argv and argv[1] == "widen" then
  widen()
end
return Offer
