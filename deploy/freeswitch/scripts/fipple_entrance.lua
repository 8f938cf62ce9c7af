-- Makes what a SIP message has put into the caller profile inert. FreeSWITCH copies the profile
-- into other legs, display updates and BLF, without asking a script.
--
--   Dialplan: lua fipple_entrance.lua
--          dialplan/fipple/entrance.xml runs it for a call with unusual characters.

-- In the order in which mod_sofia prefers their display names to the one in From.
local IDENTITIES = { "sip_P-Preferred-Identity", "sip_P-Asserted-Identity", "sip_Remote-Party-ID" }

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Inert, variable = Common.script("fipple_inert.lua"), Common.variable
local is_new = variable("direction") == "inbound" and variable("fipple_epoch") == ""

-- The caller's name before mod_sofia has decoded it.
---@return string
local function name_as_sent()
  for _, header in ipairs(IDENTITIES) do
    local name = variable(header):match('^"(.+)"%s*<')
    if name then
      return name
    end
  end
  return variable("sip_from_display")
end

-- Some carriers percent-encode names. mod_sofia decodes all of them, and so garbles "100% Café".
---@param name string as mod_sofia has decoded it
---@return string
local function repaired(name)
  local sent = is_new and name_as_sent() or ""
  local is_encoded = not sent:gsub("%%%x%x", ""):find("%", 1, true)
  local is_text = not (name:find("%c") or (name .. " "):find("[\192-\255][^\128-\191]"))
  return sent:find("%", 1, true) and not (is_encoded and is_text) and sent or name
end

---@param field string
---@param make_inert fun(text: string): string
---@return string
local function check(field, make_inert)
  local text = variable(field)
  local inert = make_inert(text)
  if inert ~= text then
    session:execute("set_profile_var", field .. "=" .. inert)
  end
  return inert
end

-- Dropping characters could turn it into a number that nobody has dialed.
---@param number string
---@return string
local function dialed(number)
  return (number:gsub("[^;]+", Inert.token))
end

local caller = check("caller_id_name", function(name) return Inert.name(repaired(name)) end)
if is_new then
  -- The CDR reads the leg's first profile, which a transfer may have left behind already.
  session:setVariable("fipple_caller_name_" .. session:get_uuid():sub(-8), caller)
end
-- A phone's username can be an email address.
check("caller_id_number", function(number) return (number:gsub("[^@]+", Inert.number)) end)
check("destination_number", dialed)
check("rdnis", dialed)
