-- Runs the SIP profile for encrypted tie lines on a managed switch. It has only TLS, and trusts
-- only the switches that this one registers with. fipple_ties.lua loads this file.
--
--   API: lua fipple_tie_tls.lua <own key and certificate> [<subject hash>:<certificate>]...
--          All PEM is in hex. Starts the profile, and answers +OK.
--
-- OpenSSL looks for <subject hash>.0 when it needs a certificate, so a new switch takes no restart.

local PROFILE = "fipple_ties"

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
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")

local function global_var(name)
  return api:execute("global_getvar", name)
end

local folder = global_var("storage_dir") .. "/fipple_ties.tls"
local profile_path = global_var("storage_dir") .. "/fipple_ties.profile.xml"

local function profile_xml()
  local port = tostring(tonumber(global_var("external_sip_port")) + PORT_OFFSET):match("^%d+")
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
    settings[index] = ('<param name="%s" value="%s"/>\n'):format(setting:match("^(%S+) (.*)$"))
  end
  return ('<include>\n<profile name="%s">\n<gateways>\n'):format(PROFILE)
    .. '<X-PRE-PROCESS cmd="include" data="$${storage_dir}/fipple_ties.gateways*.xml"/>\n'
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

local Tls = { PROFILE = PROFILE }

function Tls.is_current()
  return Files.read(profile_path) == profile_xml() and is_running()
end

function Tls.address(plain)
  local host, port = plain:match("^(.*):(%d+)$")
  return ("%s:%d"):format(host, tonumber(port) + PORT_OFFSET)
end

local function read_connections()
  local text, working = Files.read("/proc/self/net/tcp"), {}
  for remote, retries, keepalives in (text or ""):gmatch(ESTABLISHED) do
    if tonumber(retries, 16) + tonumber(keepalives) < STALLED_RETRIES then
      working[remote] = true
    end
  end
  return text and working
end

local connections

-- Whether a TCP connection with an address is established and answers. Off Linux, that is assumed.
function Tls.is_connected(address)
  connections = connections or read_connections()
  local a, b, c, d, port = address:match("^(%d+)%.(%d+)%.(%d+)%.(%d+):(%d+)$")
  if not (connections and port) then
    return true
  end
  -- The address is in the host's byte order.
  local hex = "%02X%02X%02X%02X:%04X"
  return connections[hex:format(d, c, b, a, port)] or connections[hex:format(a, b, c, d, port)]
end

-- The keeper tells only its own profiles of a new public address.
function Tls.follow_address()
  local address = global_var("external_rtp_ip")
  if Common.hash("select", "fipple_ties", "address") ~= address then
    Common.hash("insert", "fipple_ties", "address", address)
    api:execute("sofia", "profile " .. PROFILE .. " rescan")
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
  return "+OK\n"
end

if argv[0] ~= "fipple_tie_tls.lua" then
  return Tls
end
local unpack = table.unpack or unpack -- luacheck: compat
local has_run, reply = Common.try(install, unpack(Common.words_from(1)))
stream:write(has_run and reply or "-ERR " .. tostring(reply) .. "\n")
