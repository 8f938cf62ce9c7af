-- Remembers the addresses of gateways, so that calls do not depend on DNS. No SIP timer runs while
-- FreeSWITCH looks up a name, and a silent DNS server holds a call for minutes. The dialplan also
-- accepts inbound calls from these addresses.
--
--   Startup: fipple_resolver.lua start
--          Accepts inbound calls from the stored addresses again, even if no node is running.
--   API: luarun fipple_resolver.lua refresh
--          Looks up the servers of all gateways that are up, and stores their addresses. The global
--          variable fipple_resolved changes whenever these do.
--   API: luarun fipple_resolver.lua lookup <gateway> <uuid> <variable>
--          Does so for one gateway, and sets the channel's variable to the addresses. They follow
--          "+" if the server may have several, and "=" otherwise.
--   API: luarun fipple_resolver.lua ask <gateway>
--          The same for `Gateway.look_up`.
--   API: lua fipple_resolver.lua addresses <gateway>
--          Answers +OK, then the addresses of a recent lookup. If there is none, it starts one.
--   API: luarun fipple_resolver.lua registered <gateway>
--          Stores a gateway's registrar: see fipple_gateway.lua.
--   API: luarun fipple_resolver.lua register <gateway>
--          The same after a new registration, which needs no node.
--   API: luarun fipple_resolver.lua answered <gateway> <leg>
--          Notes the address that FreeSWITCH has chosen for this leg.
--   API: lua fipple_resolver.lua list
--          Answers +OK, then "<gateway> <server> <address>..." for each gateway that has been up
--          with its present server.
--   API: lua fipple_resolver.lua dig <transport> <server>
--          Answers +OK, then each address of `host` or `host:port`. Blocks while DNS is silent.
--   API: lua fipple_resolver.lua families ipv4|ipv6 [<gateway> <transport> <server>]...
--          Answers +OK, then a line with each gateway and ipv4, ipv6, pending or unknown: the first
--          argument if its server has such an address, or else the other family. It never blocks.
--   API: luarun fipple_resolver.lua family ipv4|ipv6 <transport> <server>
--          The lookup behind that. A new result changes fipple_resolved.
--   API: lua fipple_resolver.lua flaws <gateway>
--          Answers +OK, then "slow" if a handwritten gateway's profile delays failover, and "dns"
--          if the gateway cannot do without DNS.
--   API: lua fipple_resolver.lua version

local VERSION = "fipple_resolver 1"

-- A call tries one address per round, and has no time for more.
local ADDRESSES_MAX = 16

-- The longest timer-T1X64 with which an emergency call fails over within 6 s.
local TIMEOUT_MS_MAX = 5500

-- A refresh that has made no progress for this long has died.
local REFRESH_SECONDS_MAX = 900
local REFRESHING = "fipple_resolver/refreshing"

local SHARED = "fipple_shared_carriers"

-- The realm with "<server>=<tick> ..." for each IP address: whose it is, and when that was seen.
local SERVERS = "fipple_servers"

-- Outlasts two refreshes, because round-robin DNS shows only some addresses at a time.
local SERVER_KEPT_MS = 720000

-- How old a lookup may be if no call depends on it.
local RECENT_MS = 60000

-- After this long, FreeSWITCH chooses again: the best address may have been down.
local PREFERRED_SECONDS = 86400

-- The realm with each server's address family, how long it is kept, and how long it counts.
local FAMILIES, FAMILY_KEPT_SECONDS, FAMILY_RECENT_SECONDS = "fipple_families", 86400, 20

local OTHER_FAMILY = { ipv4 = "ipv6", ipv6 = "ipv4" }

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Gateway = Common.script("fipple_gateway.lua")
local read, find, remembered = Gateway.read, Gateway.find, Gateway.remembered

-- During an upgrade, the previous fipple_emergency.lua loads this file.
if session then
  return { read = read, words = Common.words, find = find, remembered = remembered }
end

local answers = {}

---@param gateway Gateway
---@param address string? nil to forget it
local function prefer(gateway, address)
  local key = Gateway.PREFERRED .. "/" .. gateway.name .. "@" .. gateway.server
  if not address then
    Common.hash("delete", key)
  elseif Common.claim(key, PREFERRED_SECONDS) then
    Common.hash("insert", key, address)
  end
end

-- Each `address:port` (RFC 3263), and whether there may be more. Blocks while DNS is silent.
--
-- sofia_dig does not reliably sort by SRV priority, and omits records of weight 0. So the preferred
-- address comes first, or else the one that came first last time.
local function resolve(gateway)
  if not gateway.needs_dns then
    local port = gateway.transport == "tls" and ":5061" or ":5060"
    return { gateway.server .. (gateway.server:find(":%d+$") and "" or port) }
  end
  -- Without SRV, sofia_dig finds an address for TLS only by this scheme.
  local scheme = gateway.transport == "tls" and " sips:" or " sip:"
  local question = gateway.family .. " --" .. gateway.transport .. scheme .. gateway.server
  answers[question] = answers[question] or api:execute("sofia_dig", question)
  local preferred = Gateway.preferred(gateway)
  local best = preferred or remembered(gateway)[1]
  local is_partial = answers[question]:find(" 0%.000\t") ~= nil
  local addresses, has_best = {}, is_partial and preferred
  for port, ip in answers[question]:gmatch("%a\t *(%d+)\t *([%x.:]+)\n") do
    local address = (ip:find(":") and "[" .. ip .. "]" or ip) .. ":" .. port
    if address == best then
      has_best = true
    elseif #addresses < ADDRESSES_MAX then
      addresses[#addresses + 1] = address
    end
  end
  -- Round-robin DNS changes the order with each answer.
  table.sort(addresses)
  if has_best then
    table.insert(addresses, 1, best)
  elseif addresses[1] then
    prefer(gateway, nil)
  end
  if addresses[2] and not (is_partial or answers[question]:find("\n *2\t")) then
    -- All have the same priority.
    prefer(gateway, addresses[1])
  end
  return addresses, is_partial
end

-- Drops the servers that no longer have this IP address, and adds `server`.
local function update_servers(ip, server)
  Common.with_lock("fipplelock/servers." .. ip, function()
    local now = Common.tick() or 0
    local words = { server and ("%s=%.0f"):format(server, now) }
    for word, name, tick in Common.hash("select", SERVERS, ip):gmatch("((%S+)=(%d+))") do
      local is_kept = name ~= server and Common.ms_since(tick, now) < SERVER_KEPT_MS
      words[#words + 1] = is_kept and word or nil
    end
    local key, value = SERVERS .. "/" .. ip, table.concat(words, " ")
    Common.hash(words[1] and "insert/" .. key .. "/" .. value or "delete/" .. key)
  end)
end

local admitted = {}

-- Lets inbound calls from these addresses reach a node, which decides whose they are.
local function admit(gateway, addresses)
  for _, address in ipairs(gateway.is_handwritten and {} or addresses) do
    local ip, pair = address:match("([%x.:]+)%]?:%d+$"), gateway.server .. " " .. address
    if ip and not admitted[pair] then
      admitted[pair] = true
      update_servers(ip, gateway.server)
    end
  end
end

-- mod_sofia may not be loaded yet, so the files have to tell which gateways there are.
local function admit_stored()
  local folder = api:execute("global_getvar", "storage_dir")
  for _, file in ipairs(Common.script("fipple_files.lua").list(folder) or {}) do
    local name = file:match("^fipple_resolved%.(.+)%.txt$")
    if name and Gateway.trunk_file("gateways", name) .. Gateway.trunk_file("gateways6", name) ~= ""
    then
      local addresses = Common.words(read("resolved", name))
      local server = table.remove(addresses, 1)
      admit({ server = server }, addresses)
    end
  end
end

local function forget_old()
  for ip in api:execute("hash_dump", "db " .. SERVERS):gmatch("D/" .. SERVERS .. "_([^/]+)/") do
    update_servers(ip)
  end
  local lookups = api:execute("hash_dump", "db " .. Gateway.LOOKUPS)
  for key, tick in lookups:gmatch("D/" .. Gateway.LOOKUPS .. "_([^/]+)/(%d+)") do
    if Common.ms_since(tick) > RECENT_MS then
      Common.hash("delete", Gateway.LOOKUPS, key)
    end
  end
end

local function remember(gateway, addresses)
  admit(gateway, addresses or {})
  addresses = gateway.is_pinned and Gateway.accepted(gateway) or addresses
  local text = gateway.server .. " " .. table.concat(addresses, " ") .. "\n"
  if not gateway.is_up or #addresses == 0 or text == read("resolved", gateway.name) then
    return
  end
  local hex = Common.to_hex(text)
  local name = Gateway.file_name("resolved", gateway.name)
  api:execute("lua", "fipple_carriers.lua put " .. name .. " " .. hex)
  api:execute("global_setvar", "fipple_resolved=" .. api:execute("create_uuid", ""))
end

local function trunks()
  local all = {}
  for status in api:execute("sofia", "xmlstatus gateway"):gmatch("<gateway>(.-)</gateway>") do
    local name = status:match("<name>(.-)</name>")
    if not (name:find("%-ping$") or name:find("%-lifeline$") or name:find("^fipple_tie_")) then
      all[#all + 1] = Gateway.parse(name, status)
    end
  end
  return all
end

-- Notes the gateways that are registered where another account's gateway calls without a login.
-- That carrier may bill the other account for their calls.
local function note_shared(gateways)
  local owners, logins = {}, {}
  for _, gateway in ipairs(gateways) do
    local account = gateway.name:match("^[^-]*")
    for _, address in ipairs(remembered(gateway)) do
      local ip = address:match("^(.*):")
      if gateway.has_password then
        logins[#logins + 1] = { name = gateway.name, account = account, ip = ip }
      else
        owners[ip] = (owners[ip] or account) == account and account or "several accounts"
      end
    end
  end
  local shared = {}
  for _, login in ipairs(logins) do
    if (owners[login.ip] or login.account) ~= login.account then
      shared[Common.to_hex(login.name)] = login.ip
    end
  end
  for key in api:execute("hash_dump", "db " .. SHARED):gmatch(SHARED .. "_(%x+)/") do
    shared[key] = shared[key] or false
  end
  for key, ip in pairs(shared) do
    Common.hash(ip and "insert" or "delete", SHARED, ip and key .. "/" .. ip or key)
  end
end

local function refresh()
  local function now()
    return api:execute("strepoch", ""):match("%d+")
  end
  local progress = tonumber(api:execute("hash", "select/" .. REFRESHING))
  -- Only one thread may wait for a silent DNS server.
  local may_wait = not progress or tonumber(now()) - progress > REFRESH_SECONDS_MAX
  local gateways = trunks()
  for _, gateway in ipairs(gateways) do
    admit(gateway, remembered(gateway))
  end
  forget_old()
  for _, gateway in ipairs(gateways) do
    if gateway.is_pinned then
      -- A tenant's DNS server must not hold up this thread.
      remember(gateway, gateway.is_up and Gateway.look_up(gateway, 0, RECENT_MS))
    elseif gateway.is_up and not gateway.needs_dns then
      remember(gateway, resolve(gateway))
    elseif gateway.is_up and may_wait then
      api:execute("hash", "insert/" .. REFRESHING .. "/" .. now())
      remember(gateway, resolve(gateway))
      api:execute("hash", "delete/" .. REFRESHING)
    end
  end
  note_shared(gateways)
end

local function lookup(name, uuid, variable)
  local gateway = find(name)
  if gateway then
    local addresses, is_partial = resolve(gateway)
    local result = ((is_partial or addresses[2]) and "+" or "=") .. table.concat(addresses, " ")
    if uuid then
      api:execute("uuid_setvar", uuid .. " " .. variable .. " " .. result)
    end
    Common.hash("insert", Gateway.lookup_key(gateway), ("%.0f "):format(Common.tick() or 0)
      .. result)
    -- Each change restarts the lifeline, and round-robin DNS could cause one with every call.
    local keep = (uuid or not remembered(gateway)[1]) and remember or admit
    keep(gateway, addresses)
  end
end

local function registered(name)
  local gateway = Gateway.find_managed(name)
  if not gateway then
    return
  elseif gateway.is_pinned then
    remember(gateway)
  end
  admit(gateway, { Gateway.registrar(gateway) })
  if gateway.needs_dns then
    Gateway.look_up(gateway, 0, RECENT_MS)
  end
end

local function answered(name, leg)
  local gateway, ip = find(name), Common.variable_of(leg, "sip_reply_host")
  if gateway and ip ~= "" then
    local port = Common.variable_of(leg, "sip_reply_port")
    prefer(gateway, (ip:find(":") and "[" .. ip .. "]" or ip) .. ":" .. port)
  end
end

local function register(name)
  local events = freeswitch.EventConsumer("CUSTOM", "sofia::gateway_state")
  local began, state = Common.tick(), nil
  api:execute("sofia", "profile external register " .. name)
  while state ~= "REGED" and state ~= "FAILED"
    and Common.ms_since(began) < Gateway.MOVE_SECONDS * 1000 do
    local event = events:pop(1, 200)
    state = event and event:getHeader("Gateway") == name and event:getHeader("State")
    if state == "REGED" then
      Common.hash("insert", Gateway.REGISTRARS, name,
        event:getHeader("Register-Network-IP") .. ":" .. event:getHeader("Register-Network-Port"))
      registered(name)
    end
  end
  Common.hash("delete", Gateway.MOVING, name)
end

local function list()
  local lines = { "+OK" }
  for _, gateway in ipairs(trunks()) do
    local addresses = table.concat(remembered(gateway), " ")
    if addresses ~= "" then
      lines[#lines + 1] = gateway.name .. " " .. gateway.server .. " " .. addresses
    end
  end
  return table.concat(lines, "\n")
end

-- A server's addresses in the preferred family, or else in the other, and that family.
---@param preferred string
---@param transport string
---@param server string
---@return string[]
---@return string?
local function resolve_either(preferred, transport, server)
  local function addresses_in(family)
    answers = {}
    return (resolve({
      name = "", server = server, needs_dns = Gateway.needs_dns(server), transport = transport,
      family = "-" .. family:sub(-1),
    }))
  end
  local own = addresses_in(preferred)
  local others = own[1] and {} or addresses_in(OTHER_FAMILY[preferred])
  -- An empty answer may have been a timeout, with DNS back just afterward.
  own = others[1] and addresses_in(preferred) or own
  if own[1] then
    return own, preferred
  end
  return others, others[1] and OTHER_FAMILY[preferred]
end

local function dig(transport, server)
  local has_only_ipv6 = api:execute("global_getvar", "fipple_trunk_families") == "ipv6"
  local addresses = resolve_either(has_only_ipv6 and "ipv6" or "ipv4", transport, server)
  return "+OK " .. table.concat(addresses, " ")
end

local function note_family(preferred, transport, server)
  local key = FAMILIES .. "/" .. transport .. ":" .. server
  local _, found = resolve_either(preferred, transport, server)
  local known = Common.hash("select", key)
  Common.claim(key, FAMILY_KEPT_SECONDS)
  Common.hash("insert", key, found or OTHER_FAMILY[known] and known or "unknown")
  if found and found ~= known then
    api:execute("global_setvar", "fipple_resolved=" .. api:execute("create_uuid", ""))
  end
end

local function families(preferred, words)
  local lines = { "+OK" }
  for index = 1, #words - 2, 3 do
    local name, transport, server = words[index], words[index + 1], words[index + 2]
    local key = transport .. ":" .. server
    if Common.claim("fipple_family_lookups/" .. key, FAMILY_RECENT_SECONDS) then
      api:execute("luarun", ("fipple_resolver.lua family %s %s %s"):format(preferred, transport,
        server))
    end
    local family = Common.hash("select", FAMILIES, key)
    if not OTHER_FAMILY[family] then
      -- After a restart without DNS, a gateway stays where it is.
      local is_ipv6 = Gateway.trunk_file("gateways6", name):find('"' .. name .. '"', 1, true)
      family = is_ipv6 and "ipv6" or family == "unknown" and family or "pending"
    end
    lines[#lines + 1] = name .. " " .. family
  end
  return table.concat(lines, "\n")
end

local function flaws(name)
  local gateway = find(name)
  if not (gateway and gateway.profile and gateway.is_handwritten) then
    return "+OK"
  end
  local xml = Gateway.sofia_configuration()
  local start = xml:find('<profile name="' .. gateway.profile .. '"', 1, true)
  local profile = start and xml:match(".-</profile>", start)
  local timeout = profile and tonumber(profile:match('"timer%-T1X64" value="(%d+)"') or "32000")
  return "+OK" .. (timeout and timeout > TIMEOUT_MS_MAX and " slow" or "")
    .. (gateway.needs_dns and gateway.has_password and " dns" or "")
end

local command, reply = argv[1], "+OK"
if command == "version" then
  reply = "+OK " .. VERSION
elseif command == "list" then
  reply = list()
elseif command == "flaws" and argv[2] then
  reply = flaws(argv[2])
elseif command == "dig" and argv[3] then
  reply = dig(argv[2], argv[3])
elseif command == "families" and OTHER_FAMILY[argv[2]] then
  reply = families(argv[2], Common.words_from(3))
elseif command == "family" and OTHER_FAMILY[argv[2]] and argv[4] then
  note_family(argv[2], argv[3], argv[4])
elseif command == "start" then
  admit_stored()
elseif command == "refresh" then
  refresh()
elseif command == "registered" and argv[2] then
  registered(argv[2])
elseif command == "register" and argv[2] then
  register(argv[2])
elseif command == "answered" and argv[3] then
  answered(argv[2], argv[3])
elseif command == "ask" and argv[2] then
  lookup(argv[2])
elseif command == "addresses" and argv[2] then
  local gateway = Gateway.find_managed(argv[2])
  reply = "+OK " .. table.concat(gateway and Gateway.look_up(gateway, 0, RECENT_MS) or {}, " ")
elseif command == "lookup" and argv[4] then
  lookup(argv[2], argv[3], argv[4])
else
  reply = "-USAGE: fipple_resolver.lua refresh | list | flaws <gateway> | register[ed] <gateway>"
    .. " | dig <transport> <server> | lookup <gateway> <uuid> <variable>"
    .. " | ask <gateway> | addresses <gateway> | answered <gateway> <leg>"
    .. " | families <family> <gateway> <transport> <server>... | family <family> ..."
end
if stream then
  stream:write(reply .. "\n")
end
