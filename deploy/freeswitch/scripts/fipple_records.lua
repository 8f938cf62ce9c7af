-- Hands the switch's call records to a node. mod_json_cdr or mod_xml_cdr writes a file for each leg
-- that ends, even if no node is running, and a node deletes the file once it has stored the record.
--
--   API: lua fipple_records.lua list <number>
--          Answers +OK, then a line with the name of each file, at most that many. The order is
--          arbitrary.
--   API: lua fipple_records.lua read <name>...
--          Answers +OK, then a line for each file: <name> whole <content>, <name> part <content> if
--          the switch has not finished the file or it is too long, <name> failed <reason>, or
--          <name> gone. Stops after a megabyte, so the last files may be missing: read them again.
--          Tabs end the lines of XML.
--   API: lua fipple_records.lua delete <name>...
--          Answers +OK, then a line for each file that is still there: <name> <reason>.
--   API: lua fipple_records.lua pending
--          Answers +OK, then a line with the UUID of each leg whose file may still come: it is up,
--          or `sofia recover` can bring it back.
--   API: lua fipple_records.lua version
--
-- The files are in the folder fipple_records of the switch's log folder. Other characters than
-- letters, digits, `.`, `_` and `-` are written as %XX in names.

local VERSION = "fipple_records 1"

-- Set as log-dir in autoload_configs/json_cdr.conf.xml. No other program may use this folder.
local FOLDER = "fipple_records"

-- Nodes ignore the file of fipple_selftest.lua.
local FORMATS = { json = true, xml = true, test = true }

-- About 40 KB of names. A node asks again until there are no more.
local LIST_MAX = 1000

-- In one `read` or `delete`, so that the command stays below 8 KB.
local NAMES_MAX = 100

-- Records have 10 to 20 KB. Longer ones come from a dialplan that keeps whole documents in
-- variables.
local FILE_MAX_BYTES = 512 * 1024

-- Keeps the answer small enough not to delay the events on the same connection.
local ANSWER_MAX_BYTES = 1024 * 1024

-- All but the line break. After a power failure, a file can contain zeros.
local OTHER_CONTROLS = { "\127" }
for byte = 0, 31 do
  OTHER_CONTROLS[#OTHER_CONTROLS + 1] = byte ~= 10 and string.char(byte) or nil
end

local USAGE = "-USAGE: fipple_records.lua list <number> | read <name>... | delete <name>...\n"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")

local function folder()
  return api:execute("global_getvar", "log_dir") .. "/" .. FOLDER
end

local function encode(name)
  return (name:gsub("[^%w._-]", function(letter) return ("%%%02X"):format(letter:byte()) end))
end

-- Returns nil unless the text names a record in the folder itself.
local function decode(text)
  local name = text:gsub("%%(%x%x)", Common.from_hex)
  local is_safe = name:sub(1, 1) ~= "." and not name:find("[%c/\\]")
  return is_safe and FORMATS[name:match("%.cdr%.(%l+)$")] and name or nil
end

local function list(limit)
  local path = folder()
  if Files.is_missing(path) then
    return "-ERR there is no folder " .. path .. "\n"
  end
  local names, files, problem = {}, Files.list(path)
  if not files then
    return "-ERR " .. problem .. "\n"
  end
  for _, name in ipairs(files) do
    if #names == limit then
      break
    elseif decode(encode(name)) then
      names[#names + 1] = encode(name) .. "\n"
    end
  end
  return "+OK\n" .. table.concat(names)
end

-- Replaces line breaks, and the other control characters by spaces. A pattern would take six times
-- as long as these plain searches.
---@param content string
---@param line_end string
---@return string
local function as_one_line(content, line_end)
  local lines, from = {}, 1
  repeat
    local to = content:find("\n", from, true)
    lines[#lines + 1] = content:sub(from, (to or 0) - 1)
    from = to and to + 1
  until not to
  for _, byte in ipairs(OTHER_CONTROLS) do
    if content:find(byte, 1, true) then
      for index, line in ipairs(lines) do
        lines[index] = line:gsub("%c", " ")
      end
      break
    end
  end
  return table.concat(lines, line_end)
end

local function read_file(path)
  local content, problem = Files.read(path, function(file) return file:read(FILE_MAX_BYTES) end)
  if not content then
    return problem and "failed " .. problem or "gone"
  end
  if path:sub(-4) == ".xml" then
    local state = content:find("\n</cdr>", -8, true) and "whole " or "part "
    return state .. as_one_line(content, "\t")
  end
  -- mod_json_cdr ends each file with a line break.
  local state = content:sub(-1) == "\n" and "whole " or "part "
  return state .. as_one_line(content, " ")
end

local function read(path, names)
  local lines, size = { "+OK\n" }, 0
  for _, name in ipairs(names) do
    local line = encode(name) .. " " .. read_file(path .. "/" .. name) .. "\n"
    size = size + #line
    if size > ANSWER_MAX_BYTES then
      break
    end
    lines[#lines + 1] = line
  end
  return table.concat(lines)
end

local function delete(path, names)
  local lines = { "+OK\n" }
  for _, name in ipairs(names) do
    local _, problem = Files.remove(path .. "/" .. name)
    if problem then
      lines[#lines + 1] = encode(name) .. " " .. problem .. "\n"
    end
  end
  return table.concat(lines)
end

-- mod_lua splits at most 128 arguments, and more than that are not accepted anyway.
local function names_from(position)
  local names = {}
  for index = position, #argv do
    names[#names + 1] = decode(argv[index])
    if #names ~= index - position + 1 or #names > NAMES_MAX then
      return nil
    end
  end
  return names[1] and names
end

local function pending()
  local lines, database = { "+OK\n" }, freeswitch.Dbh("core")
  local is_read = database:connected()
    and database:query("select uuid from recovery union select uuid from channels", function(row)
      lines[#lines + 1] = row.uuid .. "\n"
    end)
  database:release()
  -- Nodes take this for "cannot tell". After -ERR, they would collect no records.
  return is_read and table.concat(lines) or "-USAGE: pending needs the core's SQLite database\n"
end

local function answer()
  local command = argv[1]
  if command == "version" then
    return "+OK " .. VERSION .. "\n"
  elseif command == "pending" then
    return pending()
  elseif command == "list" then
    local limit = (argv[2] or ""):match("^%d+$")
    return limit and list(math.min(tonumber(limit), LIST_MAX)) or USAGE
  end
  local action = command == "read" and read or command == "delete" and delete
  local names = action and names_from(2)
  return names and action(folder(), names) or USAGE
end

stream:write(answer())
