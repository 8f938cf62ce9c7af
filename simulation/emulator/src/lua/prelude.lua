-- The functions and objects that mod_lua provides to scripts. A script runs as a coroutine. Each
-- call to the switch yields, and the script resumes with the reply, immediately or when the
-- application has finished.
--
-- This file runs once for each Lua state. Several scripts then run in the state one after another.
-- It returns two functions: the first prepares the state for the next script, and the second checks
-- that the last script has not modified anything shared. If it has, the state is discarded.
--
-- Of io, os and package there is what fipple's scripts use, with files on the emulated switch's own
-- disk. coroutine, load, next, collectgarbage and random numbers are missing, so that a run only
-- depends on its inputs.
local ask, next, raw_tostring, type, sort = coroutine.yield, next, tostring, type, table.sort
local setmetatable, unpack = setmetatable, table.unpack

local api = {}
function api:execute(command, argument)
  return ask("api", command, argument or "")
end
function api:executeString(text)
  local command, argument = text:match("^([^ ]*) ?(.*)$")
  return ask("api", command, argument)
end

local event_of = {}
event_of.__index = event_of
function event_of:addHeader(name, value)
  self.count = self.count + 2
  self[self.count - 1], self[self.count] = name, value
  return true
end
function event_of:addBody(body)
  self.body = body
  return true
end
function event_of:getHeader(name)
  if name == "Event-Date-Timestamp" then return ask("api", "strmicroepoch", ""):match("%d+") end
  if name == "Core-UUID" then return ask("api", "global_getvar", "core_uuid") end
  for position = 1, self.count, 2 do
    if self[position] == name then return self[position + 1] end
  end
end

-- A consumer of sofia::gateway_state.
local gateway_events = {}
gateway_events.__index = gateway_events
function gateway_events:pop(_, milliseconds)
  local text = ask("gateway", self.last)
  if not text then return ask("sleep", milliseconds) end
  self.last = text:match("^%d+")
  local event = setmetatable({ count = 0 }, event_of)
  for name, value in text:gmatch("\n([%w-]+): ([^\n]*)") do event:addHeader(name, value) end
  return event
end

-- The only event that any other consumer gets is the report about a text message. The phone accepts
-- the message after 50 ms, and mod_sms copies its headers into the report.
local sent_text
local consumer = {}
function consumer:bind() end
function consumer:pop(_, milliseconds)
  local report = sent_text
  sent_text = nil
  ask("sleep", report and 50 or milliseconds)
  return report and report:addHeader("Delivery-Result-Code", "200") and report
end

function event_of:fire()
  if self.subclass == "SMS::SEND_MESSAGE" then sent_text = self end
  return ask("fire", self.name, self.subclass, self.body or "", unpack(self, 1, self.count))
end

-- A leg that a script has dialed. It is parked, and controlled through the API.
local leg_of = {}
leg_of.__index = leg_of
local function on_leg(leg, command, ...)
  return ask("api", command, table.concat({ leg.uuid, ... }, " "))
end
local function cause_of(leg)
  local state = leg.failure or ask("leg", leg.uuid)
  return type(state) == "string" and state or nil
end
function leg_of:get_uuid() return self.uuid end
function leg_of:ready() return not cause_of(self) end
function leg_of:hangupCause() return cause_of(self) or "NONE" end
function leg_of:hangup(cause) on_leg(self, "uuid_kill", cause) end
function leg_of:destroy() self:hangup("NORMAL_CLEARING") end
function leg_of:transfer(...) on_leg(self, "uuid_transfer", ...) end
function leg_of:setVariable(name, value) on_leg(self, "uuid_setvar", name, value) end
function leg_of:getVariable(name)
  if name == "hangup_cause" then return cause_of(self) end
  local value = on_leg(self, "uuid_getvar", name)
  return value ~= "_undef_" and not value:find("^%-ERR") and value or nil
end
function leg_of:execute(application, argument)
  on_leg(self, "uuid_broadcast", application .. "::" .. (argument or ""), "aleg")
  repeat ask("sleep", 20) until ask("leg", self.uuid) ~= true
end

local freeswitch_ = {
  Session = function(dial_string)
    local status, word = ask("api", "originate", dial_string .. " &park()"):match("^(%S+) (%S+)")
    local leg = status == "+OK" and { uuid = word } or { uuid = "", failure = word }
    -- The reply comes before the leg has parked.
    ask("sleep", 1)
    return setmetatable(leg, leg_of)
  end,
  API = function() return api end,
  Event = function(name, subclass)
    return setmetatable({ name = name, subclass = subclass or "", count = 0 }, event_of)
  end,
  EventConsumer = function(_, subclass)
    if subclass ~= "sofia::gateway_state" then return consumer end
    return setmetatable({ last = ask("gateway") }, gateway_events)
  end,
  -- It has only registrations: no phone subscribes to anything at the emulated switch.
  Dbh = function()
    return {
      connected = function() return true end,
      query = function(_, sql, visit)
        if sql == "select uuid, metadata from recovery" then
          for leg in ask("tracked"):gmatch("%S+") do
            visit({ uuid = leg, metadata = "" })
          end
        elseif sql == "select uuid from recovery union select uuid from channels" then
          for leg in (ask("tracked") .. " " .. ask("living")):gmatch("%S+") do
            visit({ uuid = leg })
          end
        end
        local phone = sql:match("network_port from sip_registrations where sip_user ='(.*)'$")
        local contacts = phone and api:execute("sofia_contact", "*/" .. phone) or ""
        for uri, ip, port in contacts:gmatch("(sip:[^,]*@([^,]+):(%d+))") do
          visit({ contact = '"" <' .. uri .. ">", network_ip = ip, network_port = port })
        end
        return true
      end,
      release = function() return true end,
    }
  end,
  consoleLog = function(level, text) ask("log", level, text) end,
  msleep = function(milliseconds) ask("sleep", milliseconds) end,
}

local uuid, callback
local session_ = {}
function session_:get_uuid() return uuid end
function session_:ready() return ask("ready") end
function session_:getVariable(name) return ask("get", name) end
function session_:setVariable(name, value) ask("set", name, value or "") end
function session_:execute(application, argument) ask("execute", application, argument or "") end
function session_:answer() ask("method", "answer", "") end
function session_:hangup(cause) ask("method", "hangup", cause or "") end
-- Keys do not end sounds and pauses, as with the emulated applications.
function session_:streamFile(file) ask("method", "playback", file) end
function session_:read(least, most, file, ...)
  ask("method", "read", table.concat({ least, most, file, "lua_digits", ... }, " "))
  local digits = ask("get", "lua_digits")
  ask("set", "lua_digits", "")
  return digits or ""
end
function session_:mediaReady() return ask("media") end
function session_:setInputCallback(name) callback = name end
function session_:sleep(milliseconds, syncs)
  if syncs then return ask("method", "sleep", milliseconds) end
  if not callback then return ask("sleep", milliseconds) end
  local body = ask("listen", milliseconds)
  while body and not _G[callback](self, "event", { getBody = function() return body end }) do
    body = ask("listen")
  end
end
function session_:consoleLog(level, text) ask("log", level, text) end

local stream_ = {}
function stream_:write(text) ask("write", text) end

local file_of = {}
file_of.__index = file_of
function file_of:read(format)
  local rest = self.text:sub(self.position + 1)
  if rest == "" and format ~= "*a" then return nil end
  local taken = type(format) == "number" and rest:sub(1, format) or rest
  self.position = self.position + #taken
  return taken
end
function file_of:write(text)
  self.text = self.text .. text
  return self
end
function file_of:seek(whence, offset)
  self.position = whence == "set" and offset or #self.text
  return self.position
end
function file_of:lines() return self.text:gmatch("[^\n]+") end
function file_of:close()
  if self.path and not ask("save", self.path, self.text) then
    return nil, "No space left on device"
  end
  return true
end

local function missing(path) return nil, path .. ": No such file or directory", 2 end

local io_ = {}
function io_.open(path, mode)
  local is_read = not mode or mode:sub(1, 1) == "r"
  local text = ask("load", path) or path:find("%.lua$") and ask("script", path:match("[^/]*$"))
  if is_read and not text then return missing(path) end
  if mode and mode:sub(1, 1) == "w" then text = "" end
  return setmetatable({ text = text or "", position = 0, path = not is_read and path }, file_of)
end
function io_.lines(path) return assert(io_.open(path)):lines() end
function io_.popen(command)
  local folder, text = command:match("'(.-)'"), ""
  if command:find("^ls %-f ") then text = ask("list", folder) end
  if command:find(" %* /$") then text = ask("list", folder) .. "/\n" end
  -- Files do not age here, so none comes after the marker of `Files.prune`.
  text = command:match("touch %-t %d+ (%S+)") or text
  return setmetatable({ text = text, position = 0 }, file_of)
end

local os_ = {}
function os_.rename(from, to)
  if ask("rename", from, to) then return true end
  return missing(from)
end
function os_.remove(path)
  if ask("remove", path) then return true end
  return missing(path)
end
function os_.execute() return true end
function os_.time() return tonumber(ask("api", "strepoch", "")) end
function os_.date() return "197001010000" end

local package_ = { config = "/\n;\n?\n!\n-\n" }

-- Scripts share code by `dofile`. It is compiled once for each Lua state.
local compile, included = load, {}
local function dofile_(path)
  local name = path:match("[^/]*$")
  if not included[name] then
    local text = ask("dofile", name)
    if not text then error("cannot open " .. path) end
    local code, problem = compile(text, "@" .. name, "t")
    if not code then error(problem) end
    included[name] = code
  end
  return included[name]()
end

-- Sorted by key, because Lua's own order differs between processes.
function pairs(table_)
  local keys = {}
  for key in next, table_ do keys[#keys + 1] = key end
  sort(keys, function(a, b)
    if type(a) == type(b) and (type(a) == "number" or type(a) == "string") then return a < b end
    return type(a) < type(b)
  end)
  local position = 0
  return function()
    position = position + 1
    local key = keys[position]
    if key ~= nil then return key, table_[key] end
  end
end

-- Leaves out the memory address, which differs between runs.
function tostring(value)
  local kind = type(value)
  if kind == "table" or kind == "function" or kind == "thread" or kind == "userdata" then
    return kind
  end
  return raw_tostring(value)
end

local tostring, pack, concat = tostring, table.pack, table.concat
function print(...)
  local words = pack(...)
  for position = 1, words.n do words[position] = tostring(words[position]) end
  ask("log", "INFO", concat(words, "\t"))
end

-- A script may call the switch in a callback of gsub or sort, but cannot yield inside a C function.
local gsub = string.gsub
function string.gsub(text, pattern, replace, most)
  if type(replace) ~= "function" then return gsub(text, pattern, replace, most) end
  local found, used = {}, 0
  gsub(text, pattern, function(...) found[#found + 1] = { ... } end, most)
  for index = 1, #found do found[index] = replace(unpack(found[index])) or false end
  return gsub(text, pattern, function()
    used = used + 1
    return found[used]
  end, most)
end

local insert, remove = table.insert, table.remove
function table.sort(list, precedes)
  if not precedes then return sort(list) end
  for index = 2, #list do
    local low, high = 1, index
    while low < high do
      local middle = math.floor((low + high) / 2)
      if precedes(list[index], list[middle]) then high = middle else low = middle + 1 end
    end
    insert(list, low, remove(list, index))
  end
end

coroutine, load, loadfile, require, collectgarbage = nil
dofile = dofile_
-- Tells the self-test whether a text compiles, without giving it the code.
function loadstring(text, name)
  local code, problem = compile(text, name, "t")
  return code and true, problem
end
_G.next, math.random, math.randomseed = nil
io, os, package = io_, os_, package_

local environment, globals = _G, {}
for name, value in next, environment do globals[name] = value end

-- Tables that a script could modify and the next script would see. Their contents are recorded
-- here.
local given = {
  string, table, math, utf8, getmetatable(""), api, event_of, freeswitch_, session_, stream_,
  file_of, io_, os_, package_, consumer, gateway_events, leg_of,
}
local originals, sizes = {}, {}
for position, table_ in next, given do
  originals[position], sizes[position] = {}, 0
  for key, value in next, table_ do
    originals[position][key], sizes[position] = value, sizes[position] + 1
  end
end

local getmetatable, rawequal = getmetatable, rawequal
local function is_as_given()
  for position = 1, #given do
    local table_, original, size = given[position], originals[position], 0
    for key, value in next, table_ do
      if not rawequal(original[key], value) then return false end
      size = size + 1
    end
    if size ~= sizes[position] or getmetatable(table_) ~= nil then return false end
  end
  return getmetatable(environment) == nil
end

local headers
local env_ = {}
function env_:getHeader(name) return headers[name] end

local function make_ready(arguments, uuid_, writes, headers_)
  for name in next, environment do environment[name] = globals[name] end
  for name, value in next, globals do environment[name] = value end
  uuid, callback, argv, freeswitch = uuid_, nil, arguments, freeswitch_
  session, stream = uuid and session_, writes and stream_ or nil
  headers, env, sent_text = headers_, headers_ and env_, nil
end

return make_ready, is_as_given
