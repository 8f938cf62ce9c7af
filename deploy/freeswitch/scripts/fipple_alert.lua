-- Keeps each emergency call until a node has alerted the office.
--
--   Application: lua fipple_alert.lua
--          Runs on the caller's leg before the first attempt, and only starts the following.
--   luarun fipple_alert.lua record <uuid> <number> <account> <device> <callback> <caller> test|real
--          Runs in its own thread, so a slow disk cannot delay the call. "-" is an empty argument.
--   API: lua fipple_alert.lua list
--          Answers +OK, then a line for each of the latest calls: <Unix ms> and those arguments.
--   API: lua fipple_alert.lua delete <uuid>
--   API: lua fipple_alert.lua version
--
-- A call is kept in memory, which works with a full disk, and in STORAGE_DIR/fipple_alerts, which
-- survives a restart. An event fipple::alert announces it.

local VERSION = "fipple_alert 1"

-- In one answer, which then has 100 KB at most.
local LISTED_MAX = 200

-- How many calls of one phone may wait, so that it cannot fill the memory or the disk.
local WAITING_MAX = 50

-- Longer than any ID or number.
local WORD_MAX = 64

local api = freeswitch.API()
local Files = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_files.lua")
local folder = api:execute("global_getvar", "storage_dir") .. "/fipple_alerts"

local function name_of(uuid)
  return (uuid:sub(1, WORD_MAX):gsub("[^%w-]", "-"))
end

local function word(text)
  return text and text ~= "" and (text:sub(1, WORD_MAX):gsub("[^%w+._-]", "_")) or "-"
end

local function start()
  local function variable(name, fallback)
    local value = word(session:getVariable(name))
    return value == "-" and fallback and word(session:getVariable(fallback)) or value
  end
  -- A callflow has replaced the phone's extension by now, so the node looks it up.
  local is_replaced = variable("fipple_device") ~= "-" and variable("fipple_epoch") ~= "-"
  api:execute("luarun", table.concat({
    "fipple_alert.lua record", variable("uuid"), variable("fipple_emergency_number"),
    variable("fipple_account"), variable("fipple_device", "fipple_actor"),
    variable("emergency_caller_id_number"),
    is_replaced and "-" or variable("effective_caller_id_number", "caller_id_number"),
    variable("fipple_emergency_test") == "true" and "test" or "real",
  }, " "))
end

local function in_memory()
  return api:execute("hash_dump", "db fipple_alerts"):gmatch("D/fipple_alerts_([%w-]+)/([^\n]*)")
end

local function save(name, line)
  local path = folder .. "/" .. name
  local file = io.open(path .. ".new", "wb")
  if not file then
    Files.make_folder(folder, true)
    file = io.open(path .. ".new", "wb")
  end
  if not (file and file:write(line) and file:close() and os.rename(path .. ".new", path)) then
    os.remove(path .. ".new")
    freeswitch.consoleLog("WARNING", "fipple_alert.lua: cannot write " .. path .. "\n")
  end
end

local function record(name)
  local words = { api:execute("strmicroepoch"):match("^(%d+)%d%d%d"), name }
  for index = 3, 8 do
    words[index] = word(argv[index])
  end
  local account, device, callback = words[4], words[5], words[6]
  if words[8] == "real" and device ~= "-" and callback ~= "-" then
    local remember = { "fipple_callback.lua remember", account, device, callback }
    api:execute("lua", table.concat(remember, " "))
  end
  local line, phone, waiting = table.concat(words, " "), account .. " " .. device .. " ", 0
  for _, other in in_memory() do
    waiting = waiting + (other:find(phone, 1, true) and 1 or 0)
  end
  local key = "/fipple_alerts/" .. name
  if waiting >= WAITING_MAX or api:execute("hash", "select" .. key):find("^%d") then
    return
  end
  api:execute("hash", "insert" .. key .. "/" .. line)
  save(name, line)
  freeswitch.Event("CUSTOM", "fipple::alert"):fire()
end

local function read(name)
  local text = Files.read(folder .. "/" .. name)
  -- After a power failure, a file can contain zeros.
  return text and text:match("^%d+ [%w +._-]+$")
end

local function list()
  local lines, is_listed = {}, {}
  for name, line in in_memory() do
    lines[#lines + 1], is_listed[name] = line, true
  end
  -- A broken disk must not hold up the calls in memory.
  local names, problem = Files.list(folder)
  if problem and not lines[1] then
    return "-ERR " .. problem .. "\n"
  end
  for _, name in ipairs(names or {}) do
    lines[#lines + 1] = not is_listed[name] and name:find("^[%w-]+$") and read(name) or nil
  end
  -- Calls that no node can take must not hide a new one.
  table.sort(lines)
  return "+OK\n" .. table.concat(lines, "\n", math.max(1, #lines - LISTED_MAX + 1)) .. "\n"
end

local function delete(name)
  api:execute("hash", "delete/fipple_alerts/" .. name)
  local is_removed, problem = Files.remove(folder .. "/" .. name)
  return is_removed and "+OK\n" or "-ERR " .. problem .. "\n"
end

if session and not argv[1] then
  start()
elseif argv[1] == "record" and argv[4] then
  record(name_of(argv[2]))
elseif argv[1] == "list" then
  stream:write(list())
elseif argv[1] == "delete" and argv[2] then
  stream:write(delete(name_of(argv[2])))
elseif argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif stream then
  stream:write("-USAGE: fipple_alert.lua list | delete <uuid>\n")
end
