-- Turns any text into one that no parser of FreeSWITCH reads as syntax, however often it is parsed.
-- Text from a document, a SIP message or the switch must pass through here before it becomes part
-- of a command, a dial string or an application's argument.
--
-- The twin of protocol/src/inert, which explains the rules. Same in Rust: tests/fixtures/rules.

local NAME_MAX, NUMBER_MAX = 64, 32

local NO_BREAK_SPACE = "\194\160"

local REPLACED = { ["<"] = "(", [">"] = ")", ["{"] = "(", ["}"] = ")", ["\\"] = "/" }

local Inert = { IS_STATELESS = true }

---@param character string
---@return string
local function encoded(character)
  return ("%%%02X"):format(character:byte())
end

---@param hex string
---@return string
local function decoded(hex)
  return string.char(tonumber(hex, 16))
end

-- One argument, or one value in a dial string.
---@param text string
---@return string
function Inert.token(text)
  local before, address, after = text:match("^(.-)(%[[%x.]*:[%x:.]*%])(.*)$")
  if address then
    return Inert.token(before) .. address .. Inert.token(after)
  end
  local token = text:gsub("[^%w+*#._@:/=~%%!?()\128-\255-]", encoded):gsub(":_%f[:]", ":%%5F")
  return token
end

-- A phone number, or the username that some callers have instead.
---@param text string
---@return string
function Inert.number(text)
  return (text:gsub("[^%w+*#._-]", "")):sub(1, NUMBER_MAX)
end

-- A name as people read it, whether it comes from `Inert.name` or from a SIP header.
---@param text string
---@return string
function Inert.plain_name(text)
  local name = text:gsub("%%([2-7]%x)", decoded)
  if name:find('\\"', 1, true) then
    name = (name:match('^"(.*)"$') or name):gsub('\\"', '"')
  end
  return name
end

---@param text string
---@return string
local function shortened(text)
  local count = 0
  for place in text:gmatch("()[^\128-\191]") do
    count = count + 1
    if count > NAME_MAX then
      return text:sub(1, place - 1)
    end
  end
  return text
end

-- Defuses a percent sign that mod_sofia would decode to ASCII, given what follows it.
---@param spaces string
---@param following string
---@return string?
local function defused(spaces, following)
  if following:find("^[+-]?%x") and not following:find("^[89a-fA-F]%x") then
    return "%" .. NO_BREAK_SPACE .. spaces:sub(2) .. following
  end
end

-- A display name, from one or more parts. mod_sofia decodes it as it writes the SIP header.
---@param ... string
---@return string
function Inert.name(...)
  local name = ""
  for _, part in ipairs({ ... }) do
    name = name .. Inert.plain_name(part)
  end
  name = name:gsub("%c", " "):gsub("[<>{}\\]", REPLACED):gsub("%%( *)([^%%]?[^%%]?)", defused)
  name = shortened(name:match("^ *(.*)")):match("^(.-) *$")
  if name:find('"', 1, true) then
    name = '"' .. name:gsub('"', '\\"') .. '"'
  end
  return (name:gsub("[^%w +*#._!?()&\128-\255-]", encoded))
end

-- A variable for a dial string, whose value arrives exactly as it is.
---@param name string
---@param value string
---@return string
function Inert.assignment(name, value)
  -- FreeSWITCH splits a dial string five times, but keeps this escape until the last.
  local text = value:gsub("[^| ]+", Inert.token)
  local assignment = name .. "=" .. text:gsub("|", "\\|")
  if text == value or value:find("%$[{\\']") then
    return assignment
  end
  local hex = value:gsub(".", encoded):gsub("%%", "")
  return ("%s,execute_on_originate_%s=lua fipple_legs.lua set %s %s")
    :format(assignment, name, name, hex)
end

return Inert
