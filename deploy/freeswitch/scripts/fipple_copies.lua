-- Keeps copies of the CDRs, texts, voicemail messages, recordings and faxes that only one node has.
-- Nodes write and read the content, which means nothing to this script.
--
--   API: lua fipple_copies.lua add <name> <content> [<name> <content>]...
--          Stores each copy, unless it exists. Answers +OK, or +OK full.
--   API: lua fipple_copies.lua replace <name> <content> [<audio> <bytes>]
--          Changes a copy. Answers +OK, or +OK gone. The file <recordings_dir>/<audio> counts as a
--          part of it.
--   API: lua fipple_copies.lua list [<after>]
--          Answers +OK, then a line with each of the next names.
--   API: lua fipple_copies.lua read <name>...
--          Answers +OK, then a line for each copy that exists: <name> <content>.
--   API: lua fipple_copies.lua delete <name>
--          Its audio stays, as a cached file.
--   API: lua fipple_copies.lua erase <account>[,<account>]...
--          Deletes their copies and audio.
--   API: lua fipple_copies.lua audio
--          Answers +OK, then a line with each audio file that is part of a copy.
--   API: lua fipple_copies.lua version
--   luarun fipple_copies.lua trim|tick
--          Deletes the oldest copies if they take too much space. `tick` repeats every minute, so
--          that they make room for new messages even while no node is running.
--
-- The files are in RECORDINGS_DIR/fipple_copies, and are named <kind>.<account>.<hex digits>. Each
-- has two lines: <time> <bytes with audio> [<audio>], and the content.

local VERSION = "fipple_copies 1"

local MEGABYTE = 1024 * 1024

-- Copies take a quarter of the space that would be free without them, beyond a reserve. So they
-- shrink as the disk fills, and a router's flash gets few or none.
local SHARE = 4
local RESERVE_BYTES = 16 * MEGABYTE

-- Three days of audio.
local COPIES_MAX_BYTES = 4096 * MEGABYTE

-- The limit where the free space is unknown, as on Windows.
local BLIND_MAX_BYTES = 16 * MEGABYTE

-- Counting them opens each file, and a node reads all of them once a day.
local FILES_MAX = 10000

-- What a small file takes on the disk.
local BLOCK_BYTES = 4096

-- How full the folder is after trimming, so that the next copy does not start that again.
local TRIMMED_SHARE = 0.9

local TICK_SECONDS = 60

-- About 70 KB of names.
local LIST_MAX = 1000

local USAGE = "-USAGE: fipple_copies.lua add <name> <content> | replace <name> <content> "
  .. "[<audio> <bytes>] | list [<after>] | read <name>... | delete <name> | erase <accounts> | "
  .. "audio\n"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local hash = Common.realm("fipple_copies")
local recordings = api:execute("global_getvar", "recordings_dir")
local folder = recordings .. "/fipple_copies"

---@class Copy
---@field name string
---@field time number
---@field bytes number
---@field audio string?

-- The hash has `bytes` and `files`, which only trimming lowers, and the `limit` for the bytes.
---@param key string
---@return number?
local function number_of(key)
  return tonumber(hash("select", key) or "")
end

---@param key string
---@param value number
local function set_number(key, value)
  hash("insert", key, ("%.0f"):format(value))
end

---@param name string
---@return string? nil if it is not the name of a copy
local function account_of(name)
  return name:match("^%l+%.([%w_.-]*)%.%x+$")
end

---@param name string
---@return Copy
local function describe(name)
  local head = Files.read(folder .. "/" .. name, function(file) return file:read(200) end) or ""
  local time, bytes, audio = head:match("^(%d+) (%d+) ?([%w.-]*)\n")
  return {
    name = name, time = tonumber(time) or 0, bytes = tonumber(bytes) or BLOCK_BYTES,
    audio = audio ~= "" and audio or nil,
  }
end

---@param copy Copy
---@return boolean?, string?
local function discard(copy)
  if copy.audio then
    local is_removed, problem = Files.remove(recordings .. "/" .. copy.audio)
    if not is_removed then
      return nil, problem
    end
  end
  return Files.remove(folder .. "/" .. copy.name)
end

---@param bytes number what the copies take now
---@param free number?
---@return number
local function limit_for(bytes, free)
  local share = free and (bytes + free - RESERVE_BYTES) / SHARE or BLIND_MAX_BYTES
  return math.max(0, math.min(share, COPIES_MAX_BYTES))
end

local function trim()
  local free = Files.free_bytes(recordings)
  local bytes = number_of("bytes")
  if bytes and bytes <= limit_for(bytes, free) and (number_of("files") or 0) <= FILES_MAX then
    return set_number("limit", limit_for(bytes, free))
  end
  local copies = {}
  bytes = 0
  for _, name in ipairs(Files.list(folder) or {}) do
    copies[#copies + 1] = describe(name)
    bytes = bytes + copies[#copies].bytes
  end
  table.sort(copies, function(one, other) return one.time < other.time end)
  local limit = limit_for(bytes, free)
  local files = #copies
  for _, copy in ipairs(copies) do
    if bytes <= limit * TRIMMED_SHARE and files <= FILES_MAX * TRIMMED_SHARE then
      break
    elseif discard(copy) then
      bytes = bytes - copy.bytes
      files = files - 1
    end
  end
  set_number("bytes", bytes)
  set_number("files", files)
  set_number("limit", limit)
end

-- In a thread of its own, because the commands of calls would wait for the disk.
local function start_ticking()
  if hash("insert_ifempty", "ticking", "1"):sub(1, 3) == "+OK" then
    api:execute("luarun", "fipple_copies.lua tick")
  end
end

---@param bytes number
---@param files integer
local function count(bytes, files)
  local known = number_of("bytes")
  -- The first tick counts them all.
  if not known then
    return
  end
  files = files + (number_of("files") or 0)
  set_number("bytes", known + bytes)
  set_number("files", files)
  if known + bytes > (number_of("limit") or 0) or files > FILES_MAX then
    api:execute("luarun", "fipple_copies.lua trim")
  end
end

---@param name string
---@param content string
---@param audio string?
---@param audio_bytes number?
---@return string
local function store(name, content, audio, audio_bytes)
  local path = folder .. "/" .. name
  local is_new = Files.is_missing(path)
  local bytes = math.ceil(#content / BLOCK_BYTES) * BLOCK_BYTES + (audio_bytes or 0)
  local added = is_new and bytes or math.max(0, bytes - describe(name).bytes)
  local file, problem = io.open(path .. ".new", "wb")
  if not file then
    Files.make_folder(folder, true)
    file, problem = io.open(path .. ".new", "wb")
  end
  if not file then
    return "-ERR " .. problem .. "\n"
  end
  local head = ("%.0f %.0f %s\n"):format(Common.now() or 0, bytes, audio or "")
  local is_written = file:write(head .. content .. "\n")
  -- A full disk can also show up here.
  if not (file:close() and is_written and os.rename(path .. ".new", path)) then
    os.remove(path .. ".new")
    return "-ERR cannot write " .. path .. "\n"
  end
  count(added, is_new and 1 or 0)
  return "+OK\n"
end

---@param name string
---@param content string?
---@return boolean
local function is_copy(name, content)
  return account_of(name) ~= nil and (content or ""):find("^[%w_-]+$") ~= nil
end

---@param words string[] names, each followed by its content
---@return string
local function add(words)
  local reply = "+OK\n"
  for index = 1, #words, 2 do
    local name, content = words[index], words[index + 1]
    if not is_copy(name, content) then
      return USAGE
    elseif reply == "+OK\n" and Files.is_missing(folder .. "/" .. name) then
      local is_full = (number_of("limit") or math.huge) < BLOCK_BYTES
      reply = is_full and "+OK full\n" or store(name, content)
    end
  end
  start_ticking()
  return reply
end

-- Answers with a line for each copy for which `line_of` returns one.
---@param line_of fun(name: string): string?
---@param most number
---@return string
local function listing(line_of, most)
  local names, problem = Files.list(folder)
  if not names then
    return "-ERR " .. problem .. "\n"
  elseif names[1] then
    start_ticking()
  end
  -- Shells sort by their locale.
  table.sort(names)
  local lines = { "+OK" }
  for _, name in ipairs(names) do
    lines[#lines + 1] = #lines <= most and account_of(name) and line_of(name) or nil
  end
  return table.concat(lines, "\n") .. "\n"
end

---@param names string[]
---@return string
local function read(names)
  local lines = { "+OK\n" }
  for _, name in ipairs(names) do
    if not account_of(name) then
      return USAGE
    end
    local text, problem = Files.read(folder .. "/" .. name)
    if problem then
      return "-ERR " .. problem .. "\n"
    elseif text then
      -- After a power failure, a file can contain zeros.
      lines[#lines + 1] = name .. " " .. (text:match("\n([%w_-]+)\n") or "") .. "\n"
    end
  end
  return table.concat(lines)
end

---@param accounts string separated by commas
---@return string
local function erase(accounts)
  local names, problem = Files.list(folder)
  for _, name in ipairs(names or {}) do
    local account = account_of((name:gsub("%.new$", "")))
    if account and ("," .. accounts .. ","):find("," .. account .. ",", 1, true) then
      problem = select(2, discard(describe(name))) or problem
    end
  end
  return problem and "-ERR " .. problem .. "\n" or "+OK\n"
end

---@return string
local function answer()
  local command, name, content, audio = argv[1], argv[2] or "", argv[3] or "", argv[4]
  local is_audio = not audio or audio:find("^fipple%-%x+%.wav$") and (argv[5] or ""):find("^%d+$")
  if command == "version" then
    return "+OK " .. VERSION .. "\n"
  elseif command == "add" and argv[2] then
    return add(Common.words_from(2))
  elseif command == "replace" and is_copy(name, content) and is_audio then
    return Files.is_missing(folder .. "/" .. name) and "+OK gone\n"
      or store(name, content, audio, tonumber(argv[5] or ""))
  elseif command == "list" then
    return listing(function(other) return other > name and other or nil end, LIST_MAX)
  elseif command == "audio" then
    return listing(function(other) return describe(other).audio end, math.huge)
  elseif command == "read" then
    return read(Common.words_from(2))
  elseif command == "delete" and account_of(name) then
    local is_removed, problem = Files.remove(folder .. "/" .. name)
    return is_removed and "+OK\n" or "-ERR " .. problem .. "\n"
  elseif command == "erase" and argv[2] then
    return erase(name)
  end
  return USAGE
end

if argv[1] == "tick" then
  api:execute("sched_api", "+" .. TICK_SECONDS .. " fipple-copies luarun fipple_copies.lua tick")
end
if argv[1] == "tick" or argv[1] == "trim" then
  Common.with_lock("fipplelock/copies", trim, 0)
else
  stream:write(answer())
end
