-- Keeps the carriers of accounts in files on the switch, so that they are there after a restart,
-- even if no node is running.
--
--   API: lua fipple_carriers.lua list [txt]
--          Answers +OK, then a line with the name of each XML file, or of each text file.
--   API: lua fipple_carriers.lua digests [txt]
--          The same with digests: see fipple_files.lua.
--   API: lua fipple_carriers.lua put <name> <text in hexadecimal>
--          Writes a file. Answers "+OK unchanged" if it has this text already.
--   API: lua fipple_carriers.lua delete <name>...
--   API: lua fipple_carriers.lua version
--
-- Names are gateways.<account>-<carrier> and addresses.<account>-<carrier>. The file is
-- STORAGE_DIR/fipple_<name>.xml. sip_profiles/external/fipple.xml includes the gateways, and
-- dialplan/public/00_fipple_carriers.xml the addresses. FreeSWITCH reads them when it starts, and
-- with `reloadxml`. On a managed switch, gateways6.<account>-<carrier> has the gateways of the
-- profile external-ipv6.
--
-- Emergency calls read routes.<account>, trunk.<gateway> and resolved.<gateway>, which end in .txt.
-- If one of these cannot be written, `put` fails but keeps it in the hash realm fipple_unwritten.

local VERSION = "fipple_carriers 1"

local USAGE = "-USAGE: fipple_carriers.lua list | put <name> <hex> | delete <name>...\n"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")

local folder = api:execute("global_getvar", "storage_dir")

local ENDINGS = {
  gateways = ".xml", gateways6 = ".xml", addresses = ".xml",
  routes = ".txt", trunk = ".txt", resolved = ".txt",
}

-- Returns nil for the name of any other file.
local function path_of(name)
  local kind = name and #name <= 160 and name:match("^(%w+)%.[%w_-]+$")
  return ENDINGS[kind] and folder .. "/fipple_" .. name .. ENDINGS[kind] or nil
end

local function list(ending)
  local names, files, problem = {}, Files.list(folder)
  -- After an error, nodes would send no emergency routes. Those also work from memory.
  if problem and ending ~= "txt" then
    return "-ERR " .. problem .. "\n"
  end
  for _, file in ipairs(files or {}) do
    local name = file:match("^fipple_(.+)%." .. ending .. "$")
    if path_of(name) then
      names[#names + 1] = name .. "\n"
    end
  end
  local unwritten = ending == "txt" and api:execute("hash_dump", "db fipple_unwritten")
  for name in (unwritten or ""):gmatch("D/fipple_unwritten_([^/]+)/") do
    names[#names + 1] = name .. "\n"
  end
  return "+OK\n" .. table.concat(names)
end

-- A full disk must not keep a new route from emergency calls. Without `hex`, this drops the copy.
local function keep_in_memory(name, hex)
  if path_of(name):find("%.txt$") then
    local key = "/fipple_unwritten/" .. name
    api:execute("hash", hex and "insert" .. key .. "/" .. hex or "delete" .. key)
  end
end

-- Nodes of 0.3.0 put every gateway into the main profile, where a twin of one that runs over IPv6
-- would fail, and take that one down. Later nodes stop a gateway before they move it.
---@param name string
---@param text string
---@return string
local function without_ipv6_twins(name, text)
  local trunk = name:match("^gateways%.(.+)$")
  if not (trunk and Files.read(folder .. "/fipple_gateways6." .. trunk .. ".xml")) then
    return text
  end
  return (text:gsub('<gateway name="([%w_-]+)">.-</gateway>\n', function(gateway)
    local status = api:execute("sofia", "xmlstatus gateway " .. gateway)
    return status:find("<profile>external-ipv6<", 1, true) and "" or nil
  end))
end

local command, name, hex = argv[1], argv[2], argv[3]
local reply = USAGE
if command == "version" then
  reply = "+OK " .. VERSION .. "\n"
elseif command == "list" then
  reply = list(name == "txt" and "txt" or "xml")
elseif command == "digests" then
  reply = Files.digests(function(file)
    local own = file:match(name == "txt" and "^fipple_(.+)%.txt$" or "^fipple_(.+)%.xml$")
    return path_of(own) and Common.hash("select/fipple_unwritten", own) == "" and own
  end)
elseif command == "put" and path_of(name) and hex and #hex % 2 == 0 and hex:match("^%x+$") then
  reply = Files.replace(path_of(name), without_ipv6_twins(name, Common.from_hex(hex)))
  keep_in_memory(name, reply:find("^%-") and hex)
elseif command == "delete" and path_of(name) then
  reply = "+OK\n"
  for index = 2, #argv do
    local path = path_of(argv[index])
    if path then
      Files.remove(path)
      keep_in_memory(argv[index])
    end
  end
end
stream:write(reply)
