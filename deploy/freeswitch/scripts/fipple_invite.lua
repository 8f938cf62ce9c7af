-- Keeps a UDP INVITE to a trunk in one packet. Many networks drop IP fragments, and FreeSWITCH
-- never changes to TCP.
--
--   Application: lua fipple_invite.lua [<header>...]
--          Runs on the new leg before its INVITE. The headers are those of the trunk's settings.
--
-- G.711, the caller ID and the trunk's own settings are always sent. What FreeSWITCH copies from
-- the caller's leg is sent as far as it fits.

-- RFC 3261, section 18.1.1.
local BYTES_MAX = 1300

-- How long nodes report an INVITE that did not fit.
local NOTICE_SECONDS = 86400

-- The shortest INVITE without what `initial_room` counts, and the most that `shorten` saves.
local BASE_BYTES, SHORTENED_BYTES = 578, 180

-- A digest with a nonce of 54 characters, without its username, realm and URI.
local DIGEST_BYTES = 240

-- In the SDP: the optional rtpmap of a static payload type, any other codec with its parameters
-- and its own DTMF clock rate, and two SRTP keys.
local RTPMAP_BYTES, CODEC_BYTES, SRTP_BYTES = 23, 200, 170

local STATIC = { PCMU = true, PCMA = true, G722 = true, G729 = true, GSM = true }
local VIDEO = { "^VP%d", "^H26", "^AV1" }

-- The headers that mod_sofia takes from a caller, most useful first.
local COPIED = {
  "^diversion", "^identity$", "^p%-", "^user%-to%-user", "^referred%-by", "^x%-", "^k%-", "^on",
  "^accept%-language",
}

-- In place of FreeSWITCH's long lists, which are meant for phones.
local SHORT = {
  Allow = "INVITE,ACK,BYE,CANCEL,INFO,UPDATE", ["Allow-Events"] = "talk", ["User-Agent"] = "fipple",
}

if not session then
  return
end

local api, uuid = freeswitch.API(), session:get_uuid()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local variable = Common.variable

local status = api:execute("sofia", "xmlstatus gateway " .. variable("sip_gateway_name"))
if not status:find("transport=udp", 1, true) then
  return
end
local user = status:match("<username>(.-)<") or ""
local own_host = status:match("<contact>.-@([^;]+):%d+") or ""

-- The bytes that are left beside the addresses and credentials.
---@return integer
local function initial_room()
  local uri = variable("sip_destination_url")
  local domain = math.max(#uri:match("[^@]*$"), #variable("sip_invite_domain"))
  local name, number = #variable("caller_id_name"), #variable("caller_id_number")
  local contact, route = #variable("sip_contact_user"), #variable("sip_invite_route_uri")
  local from = variable("sip_invite_from_uri") ~= "" and #user or math.max(#user, number)
  return BYTES_MAX - BASE_BYTES - 4 * #own_host - 2 * #uri - name - from - domain
    - (contact > 0 and contact or 2 * #variable("sip_gateway_name") + #"gw+;transport=udp;gw=")
    - (route > 0 and #"Route: \r\n" + route or 0)
    - (variable("sip_cid_type") == "none" and 0
      or #'P-Asserted-Identity: "" <sip:@>\r\n' + name + number + domain)
    - (status:find("<password>yes<") and DIGEST_BYTES + #user + domain + #uri or 0)
    - (variable("rtp_secure_media"):find("^mandatory") and SRTP_BYTES or 0)
end

local room = initial_room()

---@param bytes integer
---@return boolean fits
local function take(bytes)
  local fits = bytes <= room
  room = fits and room - bytes or room
  return fits
end

---@param patterns string[]
---@param text string
---@return integer?
local function position(patterns, text)
  for index, pattern in ipairs(patterns) do
    if text:find(pattern) then
      return index
    end
  end
end

local function fit_headers()
  local configured, copied = (" " .. table.concat(argv, " ") .. " "):lower(), {}
  local caller = variable("originating_leg_uuid")
  for _, name in ipairs(Common.sip_headers(uuid)) do
    local value, rank = variable("sip_h_" .. name), position(COPIED, name:lower())
    local bytes = #name + #value + #": \r\n"
    if rank and not configured:find(" " .. name:lower() .. " ", 1, true)
      and Common.variable_of(caller, "sip_h_" .. name) == value then
      copied[#copied + 1] = { name = name, bytes = bytes, rank = rank }
    else
      room = room - bytes
    end
  end
  table.sort(copied, function(a, b) return a.rank < b.rank end)
  for _, header in ipairs(copied) do
    if not take(header.bytes) then
      session:setVariable("sip_h_" .. header.name, "")
    end
  end
end

-- The caller's codecs, then G.711, unless the trunk has its own.
local function fit_codecs()
  if variable("absolute_codec_string") ~= "" then
    return session:setVariable("verbose_sdp", tostring(take(2 * RTPMAP_BYTES)))
  end
  local offered, codecs, seen = variable("originator_codec") .. "," .. Common.g711(), {}, {}
  local is_verbose = take(4 * RTPMAP_BYTES)
  -- Such as mod_opus.opus@48000h@20i@2c.
  for codec in offered:gmatch("[^,:]+") do
    local name = codec:match("^[^@~]*"):match("[^.]*$"):upper()
    if not (seen[name] or position(VIDEO, name)) and (STATIC[name] or take(CODEC_BYTES)) then
      codecs[#codecs + 1], seen[name] = codec, true
    end
  end
  session:setVariable("absolute_codec_string", table.concat(codecs, ","))
  session:setVariable("fipple_short_offer", "true")
  session:setVariable("verbose_sdp", tostring(is_verbose))
end

local function shorten()
  local unset = {}
  for name, value in pairs(SHORT) do
    if variable("sip_h_" .. name) == "" then
      session:setVariable("sip_h_" .. name, value)
      unset[#unset + 1] = "sip_h_" .. name .. "="
    end
  end
  -- A transfer would copy them to the next leg.
  session:setVariable("api_on_answer_fipple_invite",
    "uuid_setvar_multi " .. uuid .. " " .. table.concat(unset, ";"))
  session:setVariable("sip_cid_suppress_privacy_none", "true")
  session:setVariable("sip_invite_call_id", (api:execute("create_uuid"):gsub("%X", ""):sub(-20)))
end

-- Shortens a variable, unless the INVITE fits already.
---@param name string
---@param pattern string
---@param replacement string
local function trim(name, pattern, replacement)
  local long = variable(name)
  local short = long:gsub(pattern, function() return replacement end, 1)
  if room < 0 and #short < #long then
    session:setVariable(name, short)
    room = room + #long - #short
  end
end

-- Calls differ in size, so one that fits ends the notice only if the trunk's headers have shrunk.
local function note_size()
  local key, bytes = "fipple_oversized/" .. Common.to_hex(variable("sip_gateway_name")), 0
  for _, name in ipairs(argv) do
    bytes = bytes + (name:find("^[Xx]%-") and #variable("sip_h_" .. name) or 0)
  end
  if room < 0 then
    Common.claim(key, NOTICE_SECONDS)
    Common.hash("insert", key, bytes)
  elseif bytes < (tonumber(Common.hash("select", key)) or 0) then
    Common.hash("delete", key)
  end
end

fit_headers()
fit_codecs()
session:setVariable("sdp_m_per_ptime", "false")
if variable("sip_multipart") ~= "" and not take(#variable("sip_multipart") + CODEC_BYTES) then
  session:setVariable("sip_multipart", "")
end
if room < 0 then
  SHORT.Supported, room = "timer", room + #", path, replaces"
end
-- These two are the defaults.
trim("sip_invite_route_uri", ":5060;lr", ";lr")
trim("sip_h_Diversion", ";counter=1$", "")
trim("sip_h_Diversion", "@[^>;]+", "@" .. own_host)
-- The last resort, because some carriers compare the Contact with the registered one.
trim("sip_contact_user", ".+", user)
note_size()
if not take(SHORTENED_BYTES) then
  shorten()
end
