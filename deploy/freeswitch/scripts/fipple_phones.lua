-- Keeps a copy of an account's phones on the switch, for when no node answers.
--
--   API: lua fipple_phones.lua add <account> <offset> <text in hexadecimal>
--          Adds a part to the new copy. The offset is the length of what is there already, and 0
--          starts again.
--   API: lua fipple_phones.lua end <account> <length>
--          Replaces the old copy with the new one. Answers "+OK unchanged" if both are the same.
--          With the length 0, there is no copy any more.
--   API: lua fipple_phones.lua digests
--          The digest of each account's copy: see fipple_files.lua.
--   API: lua fipple_phones.lua registered <account>
--          Answers like `show registrations as json`, but only with the account's rows.
--   API: lua fipple_phones.lua addresses
--          The same for all accounts, but only with reg_user, network_ip and network_port.
--   API: lua fipple_phones.lua version
--
-- add and end answer +OK, or -ERR if the length is another one: two nodes may be writing at once.
-- The copy is STORAGE_DIR/fipple_phones.<account>.xml. directory/fipple_phones.xml includes it.

local VERSION = "fipple_phones 1"

local USAGE = "-USAGE: fipple_phones.lua add <account> <offset> <hex> | end <account> <length>"
  .. " | registered <account> | addresses\n"

-- The IDs of a device and an account, with the names of the fields around them.
local USER_MAX_BYTES = 300

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")

local function read(path)
  return Files.read(path) or ""
end

local function length_of(path)
  local file = io.open(path, "rb")
  local length = file and file:seek("end") or 0
  if file then
    file:close()
  end
  return length
end

local function add(path, offset, hex)
  if offset ~= 0 and length_of(path) ~= offset then
    return "-ERR " .. length_of(path) .. " bytes are there\n"
  end
  local mode = offset == 0 and "wb" or "ab"
  local file, problem = io.open(path, mode)
  -- FreeSWITCH does not always create the folder.
  if not file and Files.make_folder(path:match("^(.*)/")) then
    file, problem = io.open(path, mode)
  end
  if not file then
    return "-ERR " .. problem .. "\n"
  end
  if offset == 0 then
    -- The hashes are enough to log in. On Windows, the folder's permissions apply.
    os.execute("chmod 600 " .. Files.quoted(path))
  end
  local text = Common.from_hex(hex)
  local done
  done, problem = file:write(text)
  -- A full disk can also show up here.
  local closed, problem_closing = file:close()
  if done and closed then
    return "+OK\n"
  end
  return "-ERR " .. tostring(problem or problem_closing) .. "\n"
end

local function finish(path, new_path, length)
  if length == 0 then
    os.remove(new_path)
    local is_removed, problem = Files.remove(path)
    return is_removed and "+OK\n" or "-ERR " .. problem .. "\n"
  end
  if length_of(new_path) ~= length then
    return "-ERR " .. length_of(new_path) .. " bytes are there\n"
  end
  if read(new_path) == read(path) then
    os.remove(new_path)
    return "+OK unchanged\n"
  end
  local done, problem = os.rename(new_path, path)
  return done and "+OK\n" or "-ERR " .. problem .. "\n"
end

-- The switch cannot select rows, and all of them can be more than nodes send to each other. A value
-- cannot look like the start of a row, because its quotes are escaped.
local function registered(account)
  local all = api:execute("show", "registrations as json")
  local rows, place = {}, 1
  while true do
    local _, last = all:find("*" .. account .. '","realm":', place, true)
    if not last then
      return '{"rows":[' .. table.concat(rows, ",") .. "]}\n"
    end
    local user = all:sub(math.max(1, last - USER_MAX_BYTES), last):match('.*({"reg_user":.*)$')
    place = all:find(',{"reg_user":', last, true) or all:match("()%]}%s*$", last) or #all
    rows[#rows + 1] = user and user .. all:sub(last + 1, place - 1)
  end
end

-- At 130 bytes a row, 120,000 phones fit into a message between nodes.
local function addresses()
  local all, rows = api:execute("show", "registrations as json"), {}
  local row = '({"reg_user":.-),"realm":.-(,"network_ip":.-),"network_proto":'
  for user, address in all:gmatch(row) do
    rows[#rows + 1] = user .. address .. "}"
  end
  return '{"rows":[' .. table.concat(rows, ",") .. "]}\n"
end

local command, account, number, hex = argv[1], argv[2], tonumber(argv[3]), argv[4]
local reply = USAGE
if command == "version" then
  reply = "+OK " .. VERSION .. "\n"
elseif command == "digests" then
  -- The logins of tie lines are in "~ties", which is no account.
  reply = Files.digests(function(file) return file:match("^fipple_phones%.([^~].*)%.xml$") end)
elseif command == "addresses" then
  reply = addresses()
elseif command == "registered" and account then
  reply = registered(account)
elseif account and account:match("^[%w+_.-]+$") and number then
  local path = api:execute("global_getvar", "storage_dir")
    .. "/fipple_phones." .. account .. ".xml"
  if command == "add" and hex and #hex % 2 == 0 and hex:match("^%x+$") then
    reply = add(path .. ".new", number, hex)
  elseif command == "end" then
    reply = finish(path, path .. ".new", number)
  end
end
stream:write(reply)
