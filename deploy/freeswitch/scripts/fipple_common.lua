-- What the scripts share: the switch's clock, hash and channels, locks, and hex encoding.
--
-- It also sets the global `Common`, so that the other libraries of a run need not load it again.
-- fipple_take.lua and most steps do without it, because each load costs every call CPU time.

-- About twenty times as long as a lock is normally held.
local LOCK_WAIT_MS = 500

-- T.30 waits three seconds for a response, so this much delay does no harm.
local FAX_BUFFER_MS = 200

local api = freeswitch.API()

local Common = {}
_G.Common = Common

local loaded = {}
local loaded_at = os.time()

-- Loads another script as a library. One that `IS_STATELESS` is loaded once for all its users.
function Common.script(name)
  -- A run can outlast an upgrade, and a new script needs the new libraries.
  if os.time() ~= loaded_at then
    loaded = {}
    loaded_at = os.time()
    _G.Common = nil
  end
  local library = loaded[name] or dofile(api:execute("global_getvar", "script_dir") .. "/" .. name)
  loaded[name] = type(library) == "table" and library.IS_STATELESS and library or nil
  return library
end

-- The switch's time since 1970. Both return nil while it shuts down.
function Common.now()
  return tonumber((api:execute("strepoch") or ""):match("^%d+") or "")
end

function Common.now_ms()
  return tonumber((api:execute("strmicroepoch") or ""):match("^(%d+)%d%d%d") or "")
end

-- Milliseconds on a clock that nobody sets. It starts again after 49 days: see `ms_since`.
function Common.tick()
  return tonumber((api:execute("uptime", "ms") or ""):match("^%d+") or "")
end

function Common.ms_since(tick, now)
  return ((now or Common.tick() or 0) - (tonumber(tick or "") or 0)) % 2 ^ 32
end

-- The laws of G.711 that the switch allows, separated by a colon.
function Common.g711()
  return api:execute("global_getvar", "fipple_g711"):match("^PCM[%u:]+$") or "PCMU:PCMA"
end

-- Runs a command of mod_hash: operation, realm, key and value.
function Common.hash(...)
  return api:execute("hash", table.concat({ ... }, "/"))
end

-- The same for one realm.
function Common.realm(name)
  return function(operation, ...) return Common.hash(operation, name, ...) end
end

local function logged(has_run, ...)
  if not has_run then
    freeswitch.consoleLog("ERR", argv[0] .. ": " .. tostring((...)) .. "\n")
  end
  return has_run, ...
end

-- Like pcall, but logs the error, which raises a notice.
function Common.try(...)
  return logged(pcall(...))
end

-- Identifies this run in the locks that it holds.
local token

local function release(lock, ...)
  Common.hash("delete_ifmatch", lock, token)
  return ...
end

-- Calls `action` while holding the lock <realm>/<key>, and releases it even after an error.
-- Returns what pcall does, or nil and "locked" if the lock stays taken.
function Common.with_lock(lock, action, wait_ms)
  token = token or api:execute("create_uuid"):match("%S+")
  for _ = 0, wait_ms or LOCK_WAIT_MS do
    if Common.hash("insert_ifempty", lock, token):sub(1, 3) == "+OK" then
      return release(lock, Common.try(action))
    end
    freeswitch.msleep(1)
  end
  return nil, "locked"
end

-- The X-FS-Support header between switches. Their profile sends none, because carriers share it.
Common.FS_SUPPORT = "update_display+send_info"

-- Whether this is the first claim to <realm>/<key> within so many seconds.
function Common.claim(key, seconds)
  if Common.hash("insert_ifempty", key, "1"):sub(1, 3) ~= "+OK" then
    return false
  end
  api:execute("sched_api", "+" .. seconds .. " none hash delete/" .. key)
  return true
end

-- A managed switch's address for trunks and tie lines over IPv6; nil if it has none.
---@return string?
function Common.ipv6_address()
  return api:execute("global_getvar", "fipple_ipv6_address"):match("^%x*:[%x:.]+")
end

-- The SIP profile that reaches another switch's trunk port.
---@param address string
---@return string
function Common.trunk_profile(address)
  return address:find("^%[") and Common.ipv6_address() and "external-ipv6" or "external"
end

-- The switch's channels, the oldest first, each as its UUID and a function that reads a column.
function Common.channels()
  local start = '{"uuid":"'
  local rows = (api:execute("show", "channels as json") .. start):gmatch("(.-)" .. start)
  return function()
    local row = rows()
    if row then
      return row:match('^[^"]*'), function(name) return row:match('"' .. name .. '":"([^"]*)"') end
    end
  end
end

function Common.exists(uuid)
  return api:execute("uuid_exists", uuid) == "true"
end

-- A variable of the script's own channel; empty if it is not set.
function Common.variable(name)
  return session:getVariable(name) or ""
end

-- A variable of any channel; "-ERR ..." if the channel is gone. Each read costs about 20 us.
function Common.variable_or_error(uuid, name)
  local value = api:execute("uuid_getvar", uuid .. " " .. name)
  return value ~= "_undef_" and value or ""
end

-- The same, but empty if the channel is gone.
function Common.variable_of(uuid, name)
  local value = Common.variable_or_error(uuid, name)
  return value:sub(1, 4) ~= "-ERR" and value or ""
end

-- The names of the SIP headers that a channel would send or pass on.
---@param uuid string
---@return string[]
function Common.sip_headers(uuid)
  local dump, names = api:execute("uuid_dump", uuid), {}
  -- A plain search is several times as fast as a pattern.
  local _, position = dump:find("\nvariable_sip_h_", 1, true)
  while position do
    names[#names + 1] = dump:match("^([^:\n]+):", position + 1)
    _, position = dump:find("\nvariable_sip_h_", position, true)
  end
  return names
end

-- Sets a variable of any channel. An empty value removes it.
function Common.set(uuid, name, value)
  api:execute("uuid_setvar", uuid .. " " .. name .. " " .. value)
end

-- The command for a trunk leg's first early media: see fipple_hold.lua. It runs before the leg has
-- a codec, so the time that a script takes would have the caller answered in another one.
function Common.early_media_hook(leg)
  local hook = "api_on_sip_extra_headers_sdp lua fipple_hold.lua response "
  return "uuid_setvar " .. leg .. " " .. hook .. leg
end

-- Gives an answered leg a fixed jitter buffer. Without one, the switch fills in for a late packet
-- and then plays it too, so a fax modem loses its timing. T.38 bypasses the buffer.
---@param uuid string
function Common.prepare_for_fax(uuid)
  api:execute("uuid_jitterbuffer", ("%s %d:%d"):format(uuid, FAX_BUFFER_MS, FAX_BUFFER_MS))
end

-- The leg itself, or the one at the other end of its loopback.
function Common.beyond_loopback(uuid)
  local twin = Common.variable_of(uuid, "other_loopback_leg_uuid")
  return twin ~= "" and Common.variable_of(twin, "bridge_to") or uuid
end

-- Has fipple_party.lua correct the displays whenever this leg is bridged.
function Common.follow_party(uuid)
  Common.set(uuid, "execute_on_pre_bridge_fipple_party", "lua fipple_party.lua bridged")
end

-- Names must not contain characters that are special in the switch's hash, variables or commands.
function Common.is_name(text)
  return text ~= nil and text ~= "" and not text:find("[%s%c;:,/|'\"\\$]")
end

function Common.words(text)
  local words = {}
  for word in text:gmatch("%S+") do
    words[#words + 1] = word
  end
  return words
end

-- The script's arguments. mod_lua splits at most 128: the last one contains all remaining words.
function Common.words_from(position)
  return Common.words(table.concat(argv, " ", position))
end

-- Makes any text one word that fits into dial strings and SIP headers.
function Common.escape(text)
  return (text:gsub("[^%w_.@+*=:-]", function(byte) return ("~%02x"):format(byte:byte()) end))
end

function Common.unescape(word)
  return (word:gsub("~(%x%x)", Common.from_hex))
end

-- Older scripts use it while the installer has yet to replace them.
function Common.bracketed(value)
  return Common.script("fipple_inert.lua").name(value), false
end

function Common.sql_string(text)
  return "'" .. (text:find("'", 1, true) and text:gsub("'", "''") or text) .. "'"
end

function Common.to_hex(text)
  return (text:gsub(".", function(byte) return ("%02x"):format(byte:byte()) end))
end

local BYTES = setmetatable({}, {
  __index = function(known, pair)
    known[pair] = string.char(tonumber(pair, 16))
    return known[pair]
  end,
})

function Common.from_hex(hex)
  return (hex:gsub("%x%x", BYTES))
end

return Common
