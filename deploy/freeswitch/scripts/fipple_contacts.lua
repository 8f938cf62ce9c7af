-- Finds the dial strings of a phone's registrations. A phone chooses its Contact and its Path, so
-- these become inert, and lead only to the address that has sent the REGISTER. Otherwise the switch
-- would call any number for it, at a carrier that trusts the switch's address.
--
--   API: lua fipple_contacts.lua sofia_contact */<phone>
--          Answers like FreeSWITCH's own command. The directory's dial strings call it.

local NOT_REGISTERED = "error/user_not_registered"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Inert = Common.script("fipple_inert.lua")

---@class Registration
---@field contact string
---@field network_ip string?
---@field network_port string?

---@param text string
---@return string
local function url_encoded(text)
  return (text:gsub("[^%w._-]", function(byte) return ("%%%02X"):format(byte:byte()) end))
end

-- The user with its @, the host, and the rest of a SIP URI without its scheme.
---@param uri string
---@return string, string, string
local function split(uri)
  local user, rest = uri:match("^([^@]*@)(.*)$")
  rest = rest or uri
  local host = rest:match("^%b[]") or rest:match("^[^:;?]*")
  return user or "", host, rest:sub(#host + 1)
end

---@param uri string
---@param ip string
---@return boolean
local function leads_to(uri, ip)
  local user, host, rest = split(uri)
  local parameters = rest:gsub("^:%d+", ""):gsub("%%(%x%x)", Common.from_hex):lower()
  -- After these characters, parsers could disagree about the host.
  local is_ambiguous = user:find("[;?]") or parameters:find("^[^;]") or parameters:find("[@?]")
  return host:match("^%[?(.-)%]?$") == ip and not is_ambiguous and not parameters:find("maddr")
end

-- The same URI at the registration's source. It keeps the transport, and a proxy's parameters.
---@param uri string
---@param registration Registration
---@return string
local function at_source(uri, registration)
  local user, _, rest = split(uri)
  local ip = registration.network_ip
  local parts = {
    user:match("^[%w+*._=%%-]+@$") or "", ip:find(":") and "[" .. ip .. "]" or ip,
    ":" .. registration.network_port,
  }
  for parameter in rest:gmatch(";[^;?]+") do
    local name = parameter:match("^;([%w._+-]+)=") or parameter:match("^;([%w._+-]+)$")
    parts[#parts + 1] = name and name:lower() ~= "maddr" and parameter:gsub("@", "%%40") or nil
  end
  return table.concat(parts)
end

-- The Route whose first hop is the registration's source; nil if the Contact itself leads there.
---@param uri string the Contact
---@param path string the Path, or what mod_sofia has added for a NAT; empty if there is neither
---@param registration Registration
---@return string?
local function route_of(uri, path, registration)
  local scheme, hop, others = path:match("^<?(sips?:)([^<>,%c]+)>?([^%c]*)$")
  if not registration.network_ip or leads_to(hop or uri, registration.network_ip) then
    return hop and path
  end
  local first = (scheme or "sip:") .. at_source(hop or uri, registration)
  return "<" .. first .. ">" .. (others and others:match("^ *,.*") or "")
end

---@param profile string
---@param registration Registration
---@return string
local function dial_string(profile, registration)
  local contact = registration.contact:gsub('^%s*"[^"]*"', "")
  local address = (contact:match("<([^>]*)") or contact):gsub("^%s*%a+:", "")
  local uri, path = address:match("^(.-);fs_path=([^;]*)")
  -- Sofia would turn what follows a question mark into headers, and drop what follows a slash.
  uri = (uri or address):gsub("[^;&]+", Inert.token):gsub("[?/]", url_encoded)
  local route = route_of(uri, (path or ""):gsub("%%(%x%x)", Common.from_hex), registration)
  local leg = "sofia/" .. profile .. "/sip:" .. uri
  return route and leg .. ";fs_path=" .. url_encoded(route) or leg
end

---@param profile string
---@param phone string
---@return Registration[]
local function registrations(profile, phone)
  local database, rows = freeswitch.Dbh("sofia_reg_" .. profile), {}
  if database:connected() then
    local query = "select contact, network_ip, network_port from sip_registrations where sip_user ="
    database:query(query .. Common.sql_string(phone), function(row) rows[#rows + 1] = row end)
    database:release()
  end
  return rows
end

-- The profiles in a reply of sofia_contact. After the first, a Contact may have made them up.
---@param reply string
---@return string[]
local function profiles_in(reply)
  local profiles, seen = {}, {}
  for profile in ("," .. reply):gmatch(",sofia/([%w_.-]+)/") do
    if not (seen[profile] or profiles[1]
      and api:execute("sofia", "profile " .. profile .. " gwlist"):find("^Invalid Profile")) then
      profiles[#profiles + 1] = profile
    end
    seen[profile] = true
  end
  return profiles
end

-- Whether the operator has moved the registrations out of the profiles' own SQLite files.
---@return boolean
local function has_other_database()
  local settings = api:execute("xml_locate", "configuration configuration name sofia.conf")
  return (settings:find('name="odbc%-dsn"') or settings:find('name="dbname"')) ~= nil
end

local Contacts = { IS_STATELESS = true }

-- The dial strings, separated by commas.
---@param phone string
---@return string
function Contacts.of(phone)
  -- Its reply cannot be split, because a Contact can contain commas.
  local reply = api:execute("sofia_contact", "*/" .. Inert.token(phone))
  local profiles, legs = profiles_in(reply), {}
  for _, profile in ipairs(profiles) do
    for _, registration in ipairs(registrations(profile, phone)) do
      legs[#legs + 1] = dial_string(profile, registration)
    end
  end
  if profiles[1] and not legs[1] and has_other_database() then
    -- The source is unknown then.
    for profile, contact in reply:gmatch("sofia/([%w_.-]+)/([^,]+)") do
      -- Only the first profile is known to be one for phones, with or without IPv6.
      local is_own = profile:gsub("%-ipv6$", "") == profiles[1]:gsub("%-ipv6$", "")
      legs[#legs + 1] = is_own and dial_string(profile, { contact = contact }) or nil
    end
  end
  return legs[1] and table.concat(legs, ",") or NOT_REGISTERED
end

if argv[0] == "fipple_contacts.lua" and argv[2] then
  stream:write(Contacts.of(argv[2]:match("[^/]*$")))
end
return Contacts
