-- Text messages of phones. Each waits in a file until a node has stored it, so none is lost while
-- nodes are down.
--
--   chatplan: lua fipple_messages.lua
--   API: lua fipple_messages.lua list
--          Answers +OK, then a line for each of the oldest messages:
--          <name> <account> <device> <to in hex> <text in hex>
--   API: lua fipple_messages.lua delete <name>
--   API: lua fipple_messages.lua send <device>*<account> <ID> <From header in hex> <text in hex>
--          Sends a message to each place where the phone is registered, and answers +OK <the best
--          SIP status>, which is 0 if none has come. A message that the phone has taken, or that
--          is on its way, is not sent again.
--   API: lua fipple_messages.lua version
--
-- The files are in STORAGE_DIR/fipple_messages. An event fipple::spool announces each.

local VERSION = "fipple_messages 1"

-- In one answer, which then has 400 KB at most.
local LISTED_MAX = 50

-- Nodes refuse more than 4,000 bytes, and tell the phone.
local BODY_MAX_BYTES = 4001

-- How many messages of one phone may wait, so that it cannot fill the disk.
local WAITING_MAX = 200

-- The switch waits 20 s for a phone.
local REPORT_WAIT_SECONDS = 22

-- How long the switch remembers a message that it has sent. A node takes over within seconds.
local SENT_KEPT_SECONDS = 600

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local to_hex, from_hex = Common.to_hex, Common.from_hex
local folder = api:execute("global_getvar", "storage_dir") .. "/fipple_messages"

-- Counts a phone's messages that wait, and returns their number.
local function count(phone, more)
  local key = "fipple_written/" .. phone
  local waiting = math.max(0, (tonumber(api:execute("hash", "select/" .. key)) or 0) + more)
  api:execute("hash", waiting > 0 and ("insert/%s/%d"):format(key, waiting) or "delete/" .. key)
  return waiting
end

-- The switch checks a password, but not whose it is. So a message is from the phone that From names
-- only if it comes from where that phone is registered.
local function is_registered_there(phone)
  local profile = (message:getHeader("sip_profile") or ""):match("^[%w_.-]+$") or "-"
  local domain = api:execute("global_getvar", "domain")
  local question = ("xmlstatus profile %s user %s@%s"):format(profile, phone, domain)
  local all, own = api:execute("sofia", question), message:getHeader("from_sip_ip")
  for address, port in all:gmatch("<network%-ip>([^<]*)</network%-ip>%s*<network%-port>(%d+)<") do
    if address == own and port == message:getHeader("from_sip_port") then
      return true
    end
  end
  return false
end

local function save(account, device, to, body)
  -- Names sort by time.
  local time = api:execute("strmicroepoch"):match("%d+")
  local path = folder .. "/" .. time .. "-" .. api:execute("create_uuid"):sub(1, 8)
  local file = io.open(path .. ".new", "wb")
  if not file then
    Files.make_folder(folder, true)
    file = assert(io.open(path .. ".new", "wb"))
  end
  assert(file:write(table.concat({ account, device, to_hex(to), to_hex(body) }, " ")))
  assert(file:close() and os.rename(path .. ".new", path))
  freeswitch.Event("CUSTOM", "fipple::spool"):fire()
end

local function take()
  local from, to = message:getHeader("from") or "", message:getHeader("to_user") or ""
  local user, realm = from:match("^([%w+._-]+)@([%w._-]+)$")
  local xml = user and api:execute("find_user_xml", "id " .. user .. " " .. realm) or ""
  local account = xml:match('name="fipple_account" value="([%w_-]+)"')
  local device = xml:match('name="fipple_device" value="([%w_.-]+)"')
  -- The switch delivers the messages of the operator's own users, but not to fipple's phones.
  if not (account and device) and not to:find("*", 1, true) and not to:lower():find("%%2a") then
    return
  end
  message:addHeader("final_delivery", "true")
  local body, phone = message:getBody() or "", account and device and device .. "*" .. account
  -- Phones also send notices that a message was read, and the like.
  if not (message:getHeader("type") or ""):lower():find("^text/") or body == "" then
    return
  elseif not (phone and is_registered_there(phone)) then
    local source = (message:getHeader("from_sip_ip") or "?") .. " is not where " .. from
    freeswitch.consoleLog("WARNING", "fipple_messages.lua: " .. source .. " is registered\n")
  elseif count(phone, 0) >= WAITING_MAX then
    freeswitch.consoleLog("WARNING", "fipple_messages.lua: too many messages of " .. from .. "\n")
  else
    to = to:gsub("%%(%x%x)", from_hex)
    save(account, device, to, body:sub(1, BODY_MAX_BYTES))
    count(phone, 1)
  end
end

local function read(name)
  local text = Files.read(folder .. "/" .. name)
  -- After a power failure, a file can contain zeros.
  return text and text:gsub("%c", "")
end

local function list()
  local names, lines = {}, { "+OK\n" }
  local files, problem = Files.list(folder)
  if not files then
    return "-ERR " .. problem .. "\n"
  end
  for _, name in ipairs(files) do
    names[#names + 1] = name:match("^%d+%-%x+$")
  end
  table.sort(names)
  for index = 1, math.min(#names, LISTED_MAX) do
    local text = read(names[index])
    lines[#lines + 1] = text and names[index] .. " " .. text .. "\n" or nil
  end
  return table.concat(lines)
end

local function delete(name)
  local account, device = (read(name) or ""):match("^([%w_-]+) ([%w_.-]+) ")
  local is_removed, problem = Files.remove(folder .. "/" .. name)
  if is_removed and account then
    count(device .. "*" .. account, -1)
  end
  return is_removed and "+OK\n" or "-ERR " .. problem .. "\n"
end

-- Sofia ignores a Route whose first hop has no `lr`, and sends the message to the Contact's host.
---@param path string
---@return string
local function loose_route(path)
  local hop, others = path:match("^<?([^>,]*)>?(.*)$")
  return "<" .. hop .. ((hop .. ";"):find(";lr[;=]") and "" or ";lr") .. ">" .. others
end

-- Returns the phone's SIP status.
local function send_to(contact, from, body)
  local token = api:execute("create_uuid"):match("%S+")
  local reports = freeswitch.EventConsumer("CUSTOM", "SMS::DELIVERY_REPORT")
  local event = freeswitch.Event("CUSTOM", "SMS::SEND_MESSAGE")
  -- FreeSWITCH would address the message to the proxy in a Path, and not to the phone behind it.
  local phone, path = contact:match("^(.-);fs_path=([^;>]*)")
  local headers = {
    sip_h_Route = path and loose_route((path:gsub("%%(%x%x)", from_hex))),
    proto = "sip", dest_proto = "sip", from = from, from_full = from, to = phone or contact,
    type = "text/plain;charset=UTF-8", blocking = "true", fipple_token = token,
  }
  for name, value in pairs(headers) do
    event:addHeader(name, value)
  end
  event:addBody(body)
  event:fire()
  local ends = Common.now() + REPORT_WAIT_SECONDS
  while Common.now() < ends do
    local report = reports:pop(1, 500)
    if report and report:getHeader("fipple_token") == token then
      return tonumber(report:getHeader("Delivery-Result-Code")) or 0
    end
  end
  return 0
end

local function send(phone, id, from, body)
  if api:execute("module_exists", "mod_sms") ~= "true" then
    return "-ERR mod_sms is not loaded\n"
  end
  local best, key = 0, "fipple_sent/" .. phone .. "." .. id
  if api:execute("hash", "insert_ifempty/" .. key .. "/0"):sub(1, 3) ~= "+OK" then
    return ("+OK %d\n"):format(tonumber(api:execute("hash", "select/" .. key)) or 0)
  end
  api:execute("sched_api", ("+%d fipple-sent hash delete/%s"):format(SENT_KEPT_SECONDS, key))
  for contact in Common.script("fipple_contacts.lua").of(phone):gmatch("sofia/([^,]+)") do
    local status = send_to(contact, from, body)
    best = status > 0 and (best == 0 or status < best) and status or best
  end
  local is_taken = best >= 200 and best < 300
  api:execute("hash", is_taken and ("insert/%s/%d"):format(key, best) or "delete/" .. key)
  return ("+OK %d\n"):format(best)
end

local function answer()
  local command, name = argv[1], argv[2] or ""
  if command == "version" then
    return "+OK " .. VERSION .. "\n"
  elseif command == "list" then
    return list()
  elseif command == "delete" and name:match("^%d+%-%x+$") then
    return delete(name)
  elseif command == "send" and name:match("^[%w_.-]+%*[%w_-]+$") and argv[5] then
    return send(name, argv[3]:match("^[%w_-]*"), from_hex(argv[4]), from_hex(argv[5]))
  end
  return "-USAGE: fipple_messages.lua list | delete <name> | send <phone> <ID> <from> <text>\n"
end

if message then
  take()
else
  stream:write(answer())
end
