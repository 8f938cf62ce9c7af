-- Runs the SIP profile for encrypted tie lines on a managed switch. It has only TLS, and trusts
-- only the switches that this one registers with. fipple_ties.lua loads this file.
--
--   API: lua fipple_tie_tls.lua <own key and certificate> [<subject hash>:<certificate>]...
--          All PEM is in hex. Starts the profile, and answers +OK.
--
-- OpenSSL looks for <subject hash>.0 when it needs a certificate, so a new switch takes no restart.
-- A second profile runs on the IPv6 address while a line needs it.

local PROFILE, IPV6_PROFILE = "fipple_ties", "fipple_ties-ipv6"

-- The pause between attempts to start that one. Starting it twice would leave a nameless copy.
local START_SECONDS = 15

-- Above the trunk port and its TLS port. Same in Rust: tests/fixtures/rules.
local PORT_OFFSET = 2

-- TCP keepalives show both ends that an idle connection is cut. Linux closes it after nine. If that
-- were sooner than the 45 s between session refreshes, calls would drop that can outlast the cut.
local KEEPALIVE_SECONDS = 5

-- Unanswered keepalives and retransmissions in a row. The last may still be on its way, and one
-- lost packet must not take a line down.
local STALLED_RETRIES = 3

-- An ESTABLISHED row of Linux's TCP table: remote address, retransmissions and keepalives.
local ESTABLISHED = ": %S+ (%S+) 01 %S+ %S+ (%x+) +%d+ +(%d+)[^\n]*"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")

local function global_var(name)
  return api:execute("global_getvar", name)
end

local folder = global_var("storage_dir") .. "/fipple_ties.tls"
local profile_path = global_var("storage_dir") .. "/fipple_ties.profile.xml"
local ipv6_profile_path = global_var("storage_dir") .. "/fipple_ties.profile-ipv6.xml"

local function own_port()
  return tostring(tonumber(global_var("external_sip_port")) + PORT_OFFSET):match("^%d+")
end

---@param ipv6 string? the address of the second profile
---@return string
local function profile_xml(ipv6)
  local port = own_port()
  local settings = {
    "context public", "dialplan XML", "user-agent-string fipple", "nonce-ttl 60",
    "sip-ip $${local_ip_v4}", "rtp-ip $${local_ip_v4}", "ext-sip-ip $${external_sip_ip}",
    "ext-rtp-ip $${external_rtp_ip}", "local-network-acl fipple_local", "sip-port " .. port,
    "tls true", "tls-only true", "tls-sip-port " .. port, "tls-version tlsv1.2",
    "tls-cert-dir " .. folder, "tls-verify-policy out", "bind-attempts 0",
    "inbound-codec-prefs G722,PCMU,PCMA,OPUS", "outbound-codec-prefs G722,PCMU,PCMA",
    "inbound-late-negotiation true", "rfc2833-pt 101", "rtp-timer-name soft",
    "hold-music $${hold_music}", "socket-tcp-keepalive " .. KEEPALIVE_SECONDS,
    "sip-capture $${fipple_sip_capture}",
    -- As in sip_profiles/fipple/external.xml.
    "disable-transfer true", "timer-T1X64 5000", "inbound-reg-in-new-thread true",
  }
  for index, setting in ipairs(settings) do
    local name, value = setting:match("^(%S+) (.*)$")
    value = value == "$${local_ip_v4}" and ipv6 or value
    local is_for_nat = name:find("^ext%-")
    settings[index] = ipv6 and is_for_nat and ""
      or ('<param name="%s" value="%s"/>\n'):format(name, value)
  end
  local gateways = ipv6 and "ipv6-gateways" or "gateways"
  return ('<include>\n<profile name="%s">\n<gateways>\n'):format(ipv6 and IPV6_PROFILE or PROFILE)
    .. ('<X-PRE-PROCESS cmd="include" data="$${storage_dir}/fipple_ties.%s*.xml"/>\n')
      :format(gateways)
    .. "</gateways>\n<settings>\n" .. table.concat(settings)
    .. "</settings>\n</profile>\n</include>\n"
end

-- Returns whether the file has changed.
local function write(path, text)
  local reply = Files.replace(path, text)
  return not assert(reply:find("^%+OK") and reply, reply):find("unchanged")
end

local function is_running()
  return api:execute("sofia", "xmlstatus profile " .. PROFILE):find("<profile>")
end

local Tls = { PROFILE = PROFILE, IPV6_PROFILE = IPV6_PROFILE }

-- The profile that reaches an address.
function Tls.profile_for(address)
  return address:find("^%[") and IPV6_PROFILE or PROFILE
end

function Tls.is_current()
  return Files.read(profile_path) == profile_xml() and is_running()
end

function Tls.address(plain)
  local host, port = plain:match("^(.*):(%d+)$")
  return ("%s:%d"):format(host, tonumber(port) + PORT_OFFSET)
end

---@param file string tcp or tcp6
local function read_connections(file)
  local text, working = Files.read("/proc/self/net/" .. file), {}
  for remote, retries, keepalives in (text or ""):gmatch(ESTABLISHED) do
    if tonumber(retries, 16) + tonumber(keepalives) < STALLED_RETRIES then
      working[remote] = true
    end
  end
  return text and working
end

-- An IP address as hexadecimal digits.
---@param ip string
---@return string
local function digits_of(ip)
  if not ip:find(":") then
    return (ip:gsub("(%d+)%.?", function(byte) return ("%02X"):format(tonumber(byte)) end))
  end
  local function padded(groups)
    return (groups:gsub("(%x+):?", function(group) return ("000" .. group):sub(-4):upper() end))
  end
  local head, tail = ip:match("^(.-)::(.*)$")
  head, tail = padded(head or ip), padded(tail or "")
  return head .. ("0"):rep(32 - #head - #tail) .. tail
end

-- By file.
local tables = {}

-- Whether a TCP connection with an address is established and answers. Off Linux, that is assumed.
function Tls.is_connected(address)
  local ip, port = address:match("^%[?([%x.:]+)%]?:(%d+)$")
  local file = address:find("^%[") and "tcp6" or "tcp"
  tables[file] = tables[file] or read_connections(file)
  local connections = tables[file]
  if not (connections and port) then
    return true
  end
  -- Each 32 bits of the address are in the host's byte order.
  local digits, suffix = digits_of(ip), (":%04X"):format(tonumber(port))
  local swapped = digits:gsub("(..)(..)(..)(..)", "%4%3%2%1")
  return connections[swapped .. suffix] or connections[digits .. suffix]
end

-- The keeper tells only its own profiles of a new public address.
function Tls.follow_address()
  local address = global_var("external_rtp_ip")
  if Common.hash("select", "fipple_ties", "address") ~= address then
    Common.hash("insert", "fipple_ties", "address", address)
    api:execute("sofia", "profile " .. PROFILE .. " rescan")
  end
end

-- Starts, moves or stops the second profile.
---@param is_needed boolean
function Tls.follow_ipv6(is_needed)
  local ipv6 = is_needed and Common.ipv6_address()
  if not ipv6 then
    if Files.read(ipv6_profile_path) then
      Files.remove(ipv6_profile_path)
      api:execute("sofia", "profile " .. IPV6_PROFILE .. " stop")
    end
    return
  end
  write(ipv6_profile_path, profile_xml(ipv6))
  local status = api:execute("sofia", "xmlstatus profile " .. IPV6_PROFILE)
  if not status:find(("[%s]:%s"):format(ipv6, own_port()), 1, true)
    and Common.claim("fipple_ties/starting", START_SECONDS) then
    local verb = status:find("<profile>") and "restart" or "start"
    api:execute("sofia", "profile " .. IPV6_PROFILE .. " " .. verb)
  end
end

local function install(own, ...)
  local trusted = {}
  for _, word in ipairs({ ... }) do
    local hash, hex = word:match("^(%x+):(%x+)$")
    trusted[hash .. ".0"] = true
    write(folder .. "/" .. hash .. ".0", Common.from_hex(hex))
  end
  local pem = Common.from_hex(own)
  local is_new = write(folder .. "/tls.pem", pem)
  write(folder .. "/cafile.pem", pem:match("%-+BEGIN CERTIFICATE.*"))
  for _, file in ipairs(assert(Files.list(folder))) do
    if file:find("^%x+%.0$") and not trusted[file] then
      Files.remove(folder .. "/" .. file)
    end
  end
  -- A restart ends calls, so settings other than the key and the port wait for the next one.
  local xml, port = profile_xml(), '"sip%-port" value="(%d+)"'
  is_new = is_new or xml:match(port) ~= (Files.read(profile_path) or ""):match(port)
  write(profile_path, xml)
  if not is_running() then
    api:execute("sofia", "profile " .. PROFILE .. " start")
  elseif is_new then
    api:execute("sofia", "profile " .. PROFILE .. " restart")
  end
  if is_new and Files.read(ipv6_profile_path) then
    Common.claim("fipple_ties/starting", START_SECONDS)
    api:execute("sofia", "profile " .. IPV6_PROFILE .. " restart")
  end
  return "+OK\n"
end

if argv[0] ~= "fipple_tie_tls.lua" then
  return Tls
end
local unpack = table.unpack or unpack -- luacheck: compat
local has_run, reply = Common.try(install, unpack(Common.words_from(1)))
stream:write(has_run and reply or "-ERR " .. tostring(reply) .. "\n")
