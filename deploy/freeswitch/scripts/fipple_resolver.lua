-- Remembers the addresses of gateways, so that emergency calls do not depend on DNS. No SIP timer
-- runs while FreeSWITCH looks up a name, and a silent DNS server holds a call for minutes.
--
--   API: luarun fipple_resolver.lua refresh
--          Looks up the servers of all gateways that are up, and stores their addresses. The global
--          variable fipple_resolved changes whenever these do.
--   API: luarun fipple_resolver.lua lookup <gateway> <uuid> <variable>
--          Does so for one gateway, and sets the channel's variable to the addresses. They follow
--          "+" if the server may have several, and "=" otherwise.
--   API: lua fipple_resolver.lua list
--          Answers +OK, then "<gateway> <server> <address>..." for each gateway that has been up
--          with its present server.
--   API: lua fipple_resolver.lua dig <transport> <server>
--          Answers +OK, then each address of `host` or `host:port`. Blocks while DNS is silent.
--   API: lua fipple_resolver.lua flaws <gateway>
--          Answers +OK, then "slow" if a handwritten gateway's profile delays failover, and "dns"
--          if the gateway cannot do without DNS.
--   API: lua fipple_resolver.lua version
--
-- fipple_emergency.lua loads this file.

local VERSION = "fipple_resolver 1"

-- A call tries one address per round, and has no time for more.
local ADDRESSES_MAX = 16

-- The longest timer-T1X64 with which an emergency call fails over within 6 s.
local TIMEOUT_MS_MAX = 5500

-- A refresh that has made no progress for this long has died.
local REFRESH_SECONDS_MAX = 900
local REFRESHING = "fipple_resolver/refreshing"

-- Where the attached node notes the address that has accepted each registration.
local REGISTRARS = "fipple_registrar/"

local api = freeswitch.API()
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")

local function file_name(kind, name)
  return kind .. "." .. name:gsub("[^%w_-]", "_")
end

-- A file of fipple_carriers.lua; empty if it is missing.
local function read(kind, name)
  local unwritten = api:execute("hash", "select/fipple_unwritten/" .. file_name(kind, name))
  if unwritten:find("^%x+$") then
    return Common.from_hex(unwritten)
  end
  local folder = api:execute("global_getvar", "storage_dir")
  return Files.read(folder .. "/fipple_" .. file_name(kind, name) .. ".txt") or ""
end

local words = Common.words

local configuration

local function sofia_configuration()
  configuration = configuration
    or api:execute("xml_locate", "configuration configuration name sofia.conf")
  return configuration
end

local function is_handwritten(name)
  return not api:execute("sofia_gateway_data", name .. " ivar fipple_settings"):find("^%x+%s*$")
end

-- A gateway's status does not show it.
local function outbound_proxy(name)
  if not is_handwritten(name) then
    return api:execute("sofia_gateway_data", name .. " ivar fipple_proxy"):match("^[%w%[]%S*")
  end
  local start = sofia_configuration():find('<gateway name="' .. name .. '"', 1, true)
  local settings = start and configuration:match(".-</gateway>", start) or ""
  return settings:match('name="outbound%-proxy" value="([^"]+)"')
end

local function needs_dns(server)
  return server:find("^[^%[]*%a") ~= nil
end

-- A gateway, from its XML status. `server` is the next hop: `host` or `host:port`.
local function parse(name, status)
  local proxy = status:match("<proxy>(.-)</proxy>")
  local contact = status:match("<contact>(.-)</contact>") or ""
  local outbound = proxy and outbound_proxy(name)
  local server = (outbound or proxy or ""):gsub("^sips?:", ""):match("^[%w._:%[%]-]*")
  return {
    name = name,
    profile = status:match("<profile>(.-)</profile>"),
    server = server,
    needs_dns = needs_dns(server),
    has_outbound_proxy = outbound ~= nil,
    has_password = status:find("<password>yes<") ~= nil,
    registers = not status:find("<state>NOREG<"),
    is_up = not status:find("<status>DOWN<"),
    transport = contact:match("transport=(%a+)") or "udp",
    family = contact:find("@%[") and "-6" or "-4",
  }
end

-- Returns nil if the switch has no such gateway.
local function find(name)
  local status = api:execute("sofia", "xmlstatus gateway " .. name)
  return not status:find("^Invalid") and parse(name, status) or nil
end

-- The addresses that a gateway had when it was last up.
local function remembered(gateway)
  local addresses = words(read("resolved", gateway.name))
  return table.remove(addresses, 1) == gateway.server and addresses or {}
end

if session then
  return { read = read, words = words, find = find, remembered = remembered }
end

local answers = {}

-- Each `address:port` (RFC 3263), and whether there may be more. Blocks while DNS is silent.
--
-- sofia_dig does not reliably sort by SRV priority, and omits records of weight 0. So the address
-- at which the gateway is registered comes first, or else the one that came first last time.
local function resolve(gateway)
  if not gateway.needs_dns then
    local port = gateway.transport == "tls" and ":5061" or ":5060"
    return { gateway.server .. (gateway.server:find(":%d+$") and "" or port) }
  end
  -- Without SRV, sofia_dig finds an address for TLS only by this scheme.
  local scheme = gateway.transport == "tls" and " sips:" or " sip:"
  local question = gateway.family .. " --" .. gateway.transport .. scheme .. gateway.server
  answers[question] = answers[question] or api:execute("sofia_dig", question)
  local registrar = api:execute("hash", "select/" .. REGISTRARS .. gateway.name)
  local best = gateway.registers and registrar:match("^%S+:%d+$") or remembered(gateway)[1]
  local is_partial = answers[question]:find(" 0%.000\t") ~= nil
  local addresses, has_best = {}, is_partial and gateway.registers and best == registrar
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
  end
  return addresses, is_partial
end

local function remember(gateway, addresses)
  local text = gateway.server .. " " .. table.concat(addresses, " ") .. "\n"
  if not gateway.is_up or #addresses == 0 or text == read("resolved", gateway.name) then
    return
  end
  local hex = Common.to_hex(text)
  local name = file_name("resolved", gateway.name)
  api:execute("lua", "fipple_carriers.lua put " .. name .. " " .. hex)
  api:execute("global_setvar", "fipple_resolved=" .. api:execute("create_uuid", ""))
end

local function trunks()
  local all = {}
  for status in api:execute("sofia", "xmlstatus gateway"):gmatch("<gateway>(.-)</gateway>") do
    local name = status:match("<name>(.-)</name>")
    if not (name:find("%-ping$") or name:find("%-lifeline$") or name:find("^fipple_tie_")) then
      all[#all + 1] = parse(name, status)
    end
  end
  return all
end

local function refresh()
  local function now()
    return api:execute("strepoch", ""):match("%d+")
  end
  local progress = tonumber(api:execute("hash", "select/" .. REFRESHING))
  -- Only one thread may wait for a silent DNS server.
  local may_wait = not progress or tonumber(now()) - progress > REFRESH_SECONDS_MAX
  for _, gateway in ipairs(trunks()) do
    if gateway.is_up and not gateway.needs_dns then
      remember(gateway, resolve(gateway))
    elseif gateway.is_up and may_wait then
      api:execute("hash", "insert/" .. REFRESHING .. "/" .. now())
      remember(gateway, resolve(gateway))
      api:execute("hash", "delete/" .. REFRESHING)
    end
  end
end

local function lookup(name, uuid, variable)
  local gateway = find(name)
  if gateway then
    local addresses, is_partial = resolve(gateway)
    local result = ((is_partial or addresses[2]) and "+" or "=") .. table.concat(addresses, " ")
    api:execute("uuid_setvar", uuid .. " " .. variable .. " " .. result)
    remember(gateway, addresses)
  end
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

local function dig(transport, server)
  local addresses = resolve({
    name = "", server = server, needs_dns = needs_dns(server), transport = transport, family = "-4",
  })
  return "+OK " .. table.concat(addresses, " ")
end

local function flaws(name)
  local gateway = find(name)
  if not (gateway and gateway.profile and is_handwritten(name)) then
    return "+OK"
  end
  local xml = sofia_configuration()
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
elseif command == "refresh" then
  refresh()
elseif command == "lookup" and argv[4] then
  lookup(argv[2], argv[3], argv[4])
else
  reply = "-USAGE: fipple_resolver.lua refresh | list | flaws <gateway>"
    .. " | dig <transport> <server> | lookup <gateway> <uuid> <variable>"
end
if stream then
  stream:write(reply .. "\n")
end
