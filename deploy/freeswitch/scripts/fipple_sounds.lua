-- Exchanges recordings with a node: voicemail messages and greetings. The switch may be on another
-- machine, so they travel over the Event Socket.
--
--   API: lua fipple_sounds.lua read <name> <offset> [hex]
--          Answers +OK <size> <base64>, with 48 KB of the file <recordings_dir>/fipple/<name> from
--          this offset, or +OK <size> hex <digits> with 96 KB. Hexadecimal digits take half of the
--          time. A name like fipple-<hash>.wav is that of a copy, in <recordings_dir> itself.
--   API: lua fipple_sounds.lua write <name> <offset> <base64>
--          Adds this to the file <recordings_dir>/<name>.part, and answers +OK. Offset 0 truncates
--          the file first.
--   API: lua fipple_sounds.lua finish <name>
--          Renames that file to <recordings_dir>/<name>, and answers +OK <path>.
--   API: lua fipple_sounds.lua adopt <name>
--          The same for <base_dir>/<name>, which a node on this machine has written.
--   API: lua fipple_sounds.lua find <name>
--          Answers +OK <path> if <recordings_dir>/<name> exists.
--   API: lua fipple_sounds.lua take <name> <copy>
--          Makes the file <recordings_dir>/fipple/<name> the copy <recordings_dir>/<copy>.
--   API: lua fipple_sounds.lua remove <name>
--          Deletes <recordings_dir>/<name>, which starts with fipple, if it exists.
--   API: lua fipple_sounds.lua clean
--          Deletes copies that nobody has played or looked for in a week, except those that
--          fipple_copies.lua keeps. Nodes have originals.
--   API: lua fipple_sounds.lua version

local VERSION = "fipple_sounds 1"

-- A multiple of three, so that the pieces join. Encoding this much takes some milliseconds.
local PIECE_BYTES = 48 * 1024
local HEX_PIECE_BYTES = 96 * 1024

local DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

local USAGE = "-USAGE: fipple_sounds.lua read <name> <offset> [hex] | "
  .. "write <name> <offset> <base64> | finish <name> | adopt <name> | find <name> | "
  .. "take <name> <copy> | remove <name> | clean\n"

local api = freeswitch.API()
local Files = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_files.lua")

local function folder()
  return api:execute("global_getvar", "recordings_dir")
end

local function encode(data)
  -- Two digits at a time.
  local pairs_of = {}
  for first = 1, 64 do
    for second = 1, 64 do
      pairs_of[#pairs_of + 1] = DIGITS:sub(first, first) .. DIGITS:sub(second, second)
    end
  end
  local parts, rest = {}, #data % 3
  for at = 1, #data - rest, 3 do
    local a, b, c = data:byte(at, at + 2)
    local number = a * 65536 + b * 256 + c
    parts[#parts + 1] = pairs_of[math.floor(number / 4096) + 1]
    parts[#parts + 1] = pairs_of[number % 4096 + 1]
  end
  if rest > 0 then
    local a, b = data:byte(#data - rest + 1, #data)
    local number = a * 65536 + (b or 0) * 256
    local last = pairs_of[number % 4096 + 1]
    parts[#parts + 1] = pairs_of[math.floor(number / 4096) + 1]
    parts[#parts + 1] = rest == 2 and last:sub(1, 1) .. "=" or "=="
  end
  return table.concat(parts)
end

local function encode_hex(data)
  local digits = {}
  for byte = 0, 255 do
    digits[string.char(byte)] = ("%02x"):format(byte)
  end
  return (data:gsub(".", digits))
end

local function decode(text)
  local values = {}
  for index = 1, 64 do
    values[DIGITS:byte(index)] = index - 1
  end
  local parts = {}
  for at = 1, #text, 4 do
    local a, b, c, d = text:byte(at, at + 3)
    local number = values[a] * 262144 + values[b] * 4096 + (values[c] or 0) * 64 + (values[d] or 0)
    local bytes = string.char(
      math.floor(number / 65536), math.floor(number / 256) % 256, number % 256)
    parts[#parts + 1] = bytes:sub(1, (values[d] and 3) or (values[c] and 2) or 1)
  end
  return table.concat(parts)
end

local function read(name, offset, format)
  local size
  local within = name:find("^fipple%-%x+%.wav$") and "/" or "/fipple/"
  local data, problem = Files.read(folder() .. within .. name, function(file)
    size = file:seek("end")
    file:seek("set", offset)
    return file:read(format and HEX_PIECE_BYTES or PIECE_BYTES)
  end)
  if not data then
    return "-ERR " .. (problem or "gone") .. "\n"
  end
  local text = format and "hex " .. encode_hex(data) or encode(data)
  return "+OK " .. size .. " " .. text .. "\n"
end

local function write(name, offset, text)
  local path = folder() .. "/" .. name .. ".part"
  local file, problem = io.open(path, offset == 0 and "wb" or "ab")
  if not file then
    return "-ERR " .. problem .. "\n"
  elseif offset ~= 0 and file:seek("end") ~= offset then
    file:close()
    return "-ERR another piece is missing\n"
  end
  local written, reason = file:write(decode(text))
  -- A full disk can also show up here.
  local closed, reason_closing = file:close()
  return written and closed and "+OK\n" or "-ERR " .. (reason or reason_closing) .. "\n"
end

local function finish(name, source)
  local path = folder() .. "/" .. name
  local renamed, problem = os.rename(source or path .. ".part", path)
  return renamed and "+OK " .. path .. "\n" or "-ERR " .. problem .. "\n"
end

local function find(name)
  local path = folder() .. "/" .. name
  -- Reading keeps `clean` away from the file, and detects one that a power cut has left empty.
  local file = io.open(path, "rb")
  local first = file and file:read(1)
  if file then
    file:close()
  end
  return first and "+OK " .. path .. "\n" or "-ERR gone\n"
end

local function take(name, copy)
  local taken, problem = os.rename(folder() .. "/fipple/" .. name, folder() .. "/" .. copy)
  return taken and "+OK\n" or "-ERR " .. problem .. "\n"
end

local function remove(name)
  local path = folder() .. "/" .. name
  os.remove(path .. ".part")
  local is_removed, problem = Files.remove(path)
  return is_removed and "+OK\n" or "-ERR " .. problem .. "\n"
end

local function clean()
  local kept, is_needed = api:execute("lua", "fipple_copies.lua audio"), {}
  if not kept:find("^%+OK") then
    return kept
  end
  for name in kept:gmatch("%S+") do
    is_needed[name] = true
  end
  local is_done, problem = Files.prune(folder(), "^fipple%-.*%.wav", "read", 0, is_needed)
  return is_done and "+OK\n" or "-ERR " .. problem .. "\n"
end

local function is_name(text)
  return text:match("^[%w_][%w/._-]*$") and not text:find("..", 1, true)
end

local function answer()
  local command, name = argv[1], argv[2] or ""
  if command == "version" then
    return "+OK " .. VERSION .. "\n"
  elseif command == "clean" and not argv[2] then
    return clean()
  elseif not is_name(name) then
    return USAGE
  end
  local offset = (argv[3] or ""):match("^%d+$") and tonumber(argv[3])
  local data = argv[4] or ""
  local is_data = #data % 4 == 0 and data:match("^[%w+/]+=?=?$")
  if command == "read" and offset and (not argv[4] or argv[4] == "hex") and not argv[5] then
    return read(name, offset, argv[4])
  elseif command == "write" and offset and is_data and not argv[5] then
    return write(name, offset, data)
  elseif command == "take" and is_name(argv[3] or "") and not argv[4] then
    return take(name, argv[3])
  elseif command == "remove" and name:match("^fipple[/-]") and not argv[3] then
    return remove(name)
  elseif command == "finish" and not argv[3] then
    return finish(name)
  elseif command == "adopt" and name:match("^fipple%-[%w-]+%.wav$") and not argv[3] then
    return finish(name, api:execute("global_getvar", "base_dir") .. "/" .. name)
  elseif command == "find" and not argv[3] then
    return find(name)
  end
  return USAGE
end

stream:write(answer())
