-- Runs the SIP profile for encrypted tie lines on a managed switch. It has only TLS, and trusts
-- only the switches that this one registers with. fipple_ties.lua loads this file.
--
--   API: lua fipple_tie_tls.lua <own key and certificate> [<subject hash>:<certificate>]...
--          All PEM is in hex. Starts the profile, and answers +OK.
--
-- OpenSSL looks for <subject hash>.0 when it needs a certificate, so a new switch takes no restart.

local PROFILE = "fipple_ties"

-- Above the trunk port and its TLS port. Keep in line with node/src/pbx/tie_lines/certificate.rs.
local PORT_OFFSET = 2

-- Retransmissions in a row. They take at least 1.4 s, and the next one at least as long again.
local STALLED_RETRIES = 3

-- Linux's numbers for ESTABLISHED and SYN_SENT.
local LIVE_STATES = { ["01"] = true, ["02"] = true }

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
    "hold-music $${hold_music}",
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
  local text, states = Files.read("/proc/self/net/tcp"), {}
  for remote, state, retries in (text or ""):gmatch(": %S+ (%S+) (%x%x) %S+ %S+ (%x+)[^\n]*") do
    if LIVE_STATES[state] and states[remote] ~= "open" then
      states[remote] = tonumber(retries, 16) < STALLED_RETRIES and "open" or "stalled"
    end
  end
  return text and states
end

local connections

-- Returns "open", "stalled" or "closed" for the TCP connection with an address; "unknown" off
-- Linux. mod_sofia keeps a registration after its connection has failed.
function Tls.connection(address)
  connections = connections or read_connections()
  local a, b, c, d, port = address:match("^(%d+)%.(%d+)%.(%d+)%.(%d+):(%d+)$")
  if not (connections and port) then
    return "unknown"
  end
  -- The address is in the host's byte order.
  local hex = "%02X%02X%02X%02X:%04X"
  return connections[hex:format(d, c, b, a, port)] or connections[hex:format(a, b, c, d, port)]
    or "closed"
end

-- Drops all its connections, unless it has a call. After an outage, TCP waits for up to two minutes
-- before it tries again.
function Tls.reconnect()
  if not api:execute("show", "channels as delim |"):find("|sofia/" .. PROFILE .. "/", 1, true) then
    api:execute("bgapi", "sofia profile " .. PROFILE .. " restart")
  end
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
  is_new = write(profile_path, profile_xml()) or is_new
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
