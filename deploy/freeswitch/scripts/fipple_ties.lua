-- Tie lines: routes calls to the phones of other switches.
--
-- A switch registers with its peers at each address that they may have. A registration in either
-- direction is a line. It proves who is at the other end, and keeps a NAT open. mod_sofia renews it
-- without a node, also after a restart.
--
-- Two managed switches register over TLS too, and use SRTP with it (fipple_tie_tls.lua). Once that
-- has worked, only emergency calls may use the plain line: whoever blocks TLS must gain nothing.
--
--   API: lua fipple_ties.lua secret <64 hex digits>
--          Answers +OK and the switch's secret. The first one that it is offered stays.
--   API: lua fipple_ties.lua put <own name> <peer>...
--          A peer is name/password/addresses/relays[/certificate hash[/ipv6]], with + between the
--          items of a list. Without a password, it has no tie line, and calls go straight to its
--          address.
--   API: lua fipple_ties.lua digests plain|tls
--          The digest of the last `put`, named peers: see fipple_files.lua. With tls, there is none
--          while that profile has to be started.
--   API: lua fipple_ties.lua check [<name>...]
--          Retries the lines, and tests the audio of those named. Answers +OK, then for each peer a
--          line with its name and up, plain (without the TLS that it should have), silent, relayed
--          or down.
--   API: lua fipple_ties.lua dial <phone> <switches> <URL-encoded variables> [<{local variables}>]
--          Answers the dial string for the first of the switches that can be reached.
--   Dialplan: lua fipple_ties.lua admit
--          Sets fipple_tie if the call is from a peer, and fipple_onward if it has to be passed on.
--   API: lua fipple_ties.lua version

local VERSION = "fipple_ties 1"

-- mod_sofia renews after 10 and 25 seconds. Some routers drop an idle UDP mapping after 30. With
-- many peers, the longer time keeps a switch below five registrations a second.
local EXPIRES_SECONDS, EXPIRES_SECONDS_MANY, MANY_PEERS = 20, 40, 30

-- mod_sofia keeps a registration this much longer than it has granted (sip-expires-late-margin).
local LATE_SECONDS = 60

-- mod_sofia waits longer after each failure, so `check` retries: soon if calls depend on it.
local RETRY_SECONDS = { down = 5, relayed = 60, plain = 15, silent = 600, up = 600 }

-- How long the result of an audio test counts, and how long a test may take.
local HEARD_SECONDS, UNHEARD_SECONDS, TEST_SECONDS = 3600, 20, 60

-- A phone's switches, and the caller's. This bounds the hops of a call.
local ROUTE_MAX = 4

-- No dialplan has this context, so a line's login or gateway name lets nobody make a call.
local NO_CALLS = "fipple_no_calls"

local ECHO, EMERGENCY = "fipple~echo", "fipple~emergency"

-- A peer has up to four lines: at its private and its public address, and the same with TLS.
local LINES, FIRST_TLS = 4, 3

local IPV6_PROFILE = "external-ipv6"

local SRTP = "rtp_secure_media=mandatory:AES_CM_128_HMAC_SHA1_80"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local Tls = Common.script("fipple_tie_tls.lua")
local folder = api:execute("global_getvar", "storage_dir")
local now = os.time()

local function items(text)
  local list = {}
  for item in text:gmatch("[^+]+") do
    list[#list + 1] = item
  end
  return list
end

local function read(name)
  return Files.read(folder .. "/" .. name) or ""
end

-- Returns whether the file has changed.
local function write(name, text)
  if read(name) == text then
    return false
  end
  -- Two threads would share the temporary file.
  local _, reply = Common.with_lock("fipplelock/" .. name, function()
    return Files.replace(folder .. "/" .. name, text)
  end)
  return assert(reply:find("^%+OK"), reply)
end

local function remember(key, value, seconds)
  api:execute("hash", ("insert/fipple_ties/%s/%.0f:%s"):format(key, now + seconds, value))
end

-- Returns the value, and whether it still counts.
local function recall(key, grace_seconds)
  local ends, value = api:execute("hash", "select/fipple_ties/" .. key):match("^(%d+):(.*)$")
  return value, ends and tonumber(ends) + (grace_seconds or 0) > now
end

-- Returns this switch's name, and its peers both as a list and by name.
local function parse(text)
  local peers = {}
  local form = " ([%w_.-]+)/(%x*)/([^/]*)/([^%s/]*)/?(%x*)(%S*)"
  -- Nodes of 0.3.0 mark no peer.
  local has_only_ipv6 = api:execute("global_getvar", "fipple_trunk_families") == "ipv6"
  for name, password, addresses, relays, certificate, family in text:gmatch(form) do
    local peer = { name = name, addresses = items(addresses), relays = items(relays) }
    peer.is_ipv6 = family == "/ipv6" or Common.trunk_profile(addresses) == IPV6_PROFILE
      or has_only_ipv6 and addresses == ""
    peer.password = password ~= "" and password or nil
    peer.certificate = certificate ~= "" and certificate or nil
    for index = 1, peer.certificate and #peer.addresses or 0 do
      peer.addresses[FIRST_TLS - 1 + index] = Tls.address(peer.addresses[index])
    end
    peers[#peers + 1], peers[name] = peer, peer
  end
  return text:match("^%S+"), peers
end

local own, peers = parse(read("fipple_ties.peers"))

-- All names of a line follow from its password, so nobody else can register or claim them.
local function derived(peer, purpose)
  return api:execute("md5", purpose .. ":" .. peer.password):sub(1, 20)
end

local function realm_of(peer)
  return derived(peer, "realm") .. ".tie.invalid"
end

local function user_of(peer, registrant, index)
  return derived(peer, "user:" .. registrant .. ":" .. index)
end

local function gateway_of(peer, index)
  return "fipple_tie_" .. derived(peer, "gateway:" .. index .. ":" .. peer.addresses[index])
end

local function gateway_status(peer, index)
  return api:execute("sofia", "xmlstatus gateway " .. gateway_of(peer, index))
end

local function outbound(peer, index)
  local address = peer.addresses[index]
  return address and gateway_status(peer, index):find("<status>UP<", 1, true) and address or nil
end

local function profile_of(peer, index)
  if index < FIRST_TLS then
    return peer.is_ipv6 and IPV6_PROFILE or "external"
  end
  return peer.is_ipv6 and Tls.IPV6_PROFILE or Tls.PROFILE
end

local function inbound(peer, index, grace_seconds)
  local user = user_of(peer, peer.name, index)
  local xml =
    api:execute("sofia", ("xmlstatus profile %s user %s@"):format(profile_of(peer, index), user))
  local seconds, ip, port = xml:match("expsecs%((%d+)%)</status>.-"
    .. "<network%-ip>([%x.:]+)<.-<network%-port>(%d+)<")
  if seconds then
    -- The row is missing for a moment during each renewal.
    local host = ip:find(":") and "[" .. ip .. "]" or ip
    remember(user, host .. ":" .. port, tonumber(seconds) - LATE_SECONDS)
  end
  local address, counts = recall(user, grace_seconds)
  return counts and address or nil
end

-- The address of a registration, unless it has outlived its TCP connection.
local function if_connected(address, key)
  local state, counts = recall("tcp." .. key)
  if address and not counts then
    state = Tls.is_connected(address) and "open" or "closed"
    -- The kernel's table is long on a switch with many phones.
    remember("tcp." .. key, state, 1)
  end
  return state == "open" and address or nil
end

local function line(peer, index)
  if index < FIRST_TLS then
    return outbound(peer, index) or inbound(peer, index)
  end
  return if_connected(outbound(peer, index), "to" .. index .. peer.name)
    or if_connected(inbound(peer, index), "from" .. index .. peer.name)
end

-- The private address is first, for the sake of a VPN.
local function line_from(peer, first)
  return line(peer, first) or line(peer, first + 1)
end

local function needs_tls(peer)
  return peer.certificate and read("fipple_ties.proven"):find(peer.certificate, 1, true)
end

-- Where a peer takes calls at the moment, and whether with TLS.
local function line_to(peer, phone)
  if not (peer and peer.password) then
    return peer and peer.addresses[1]
  end
  local address = peer.certificate and line_from(peer, FIRST_TLS)
  if address then
    return address, true
  end
  return (phone == EMERGENCY or not needs_tls(peer)) and line_from(peer, 1) or nil
end

-- Returns the peer that takes calls for a switch, its address, and whether it takes TLS there.
local function next_hop(name, may_relay, phone)
  local peer = peers[name]
  local address, has_tls = line_to(peer, phone)
  if address then
    return peer, address, has_tls
  end
  for _, relay in ipairs(peer and may_relay and peer.relays or {}) do
    address, has_tls = line_to(peers[relay], phone)
    if address and peers[relay].password then
      return peers[relay], address, has_tls
    end
  end
end

local function signature(peer, sender, phone, route)
  return derived(peer, table.concat({ "call", sender, phone, route }, ":"))
end

-- Returns the dial string that takes a call along a route; nil if it ends here. A hop either drops
-- a switch from the route, or is the only relay to the first one.
local function onward(phone, route, variables, is_here, is_relay)
  for index, name in ipairs(route) do
    if name == own and is_here then
      return nil
    end
    local peer, address, has_tls = next_hop(name, index > 1 or not is_relay, phone)
    if peer and peer.password then
      local rest = table.concat(route, "+", index)
      -- With fs_nat, ACK and BYE also go to this address, and not to the peer's Contact.
      return ("{%s,sip_h_X-fipple-tie=%s/%s/%s}sofia/%s/sip:%s@%s;fs_nat=yes"):format(
        has_tls and variables .. "," .. SRTP or variables, own, rest,
        signature(peer, own, phone, rest), profile_of(peer, has_tls and FIRST_TLS or 1), phone,
        has_tls and address .. ";transport=tls" or address)
    elseif peer then
      return ("{%s}sofia/%s/%s@%s"):format(variables, profile_of(peer, 1), phone, address)
    end
  end
end

-- After an outage, a peer can call before this switch has seen it register again.
local function is_at(peer, ip)
  local function has_ip(address)
    return address and address:match("^%[?(.-)%]?:%d+$") == ip
  end
  for index = 1, LINES do
    if has_ip(peer.addresses[index]) or has_ip(inbound(peer, index, LATE_SECONDS)) then
      return true
    end
  end
end

local function admit()
  local header = session:getVariable("sip_h_X-fipple-tie") or ""
  session:setVariable("sip_h_X-fipple-tie", "")
  local sender, rest, signed = header:match("^([%w_.-]+)/([%w_.+-]+)/(%x+)$")
  local peer, phone = peers[sender or ""], session:getVariable("destination_number")
  local route = items(rest or "")
  local is_from_peer = peer and peer.password and signed == signature(peer, sender, phone, rest)
    and is_at(peer, session:getVariable("sip_network_ip"))
  if not is_from_peer or #route > ROUTE_MAX then
    return
  end
  session:setVariable("fipple_tie", sender)
  session:setVariable("sip_ignore_remote_cid", "false")
  -- Requests go back to where the call came from. Later legs must not inherit that.
  session:setVariable("sip_sticky_contact", "true")
  session:setVariable("execute_on_answer_fipple_tie", "unset sip_sticky_contact")
  -- Such a name stands for the switch itself.
  local is_here = phone:find("^fipple~") and route[1] == own
    or api:execute("sofia_contact", "*/" .. phone):find("^sofia/")
  local variables = "process_cdr=false,sip_ignore_remote_cid=false,sip_h_X-FS-Support="
    .. Common.FS_SUPPORT
  local leg = onward(phone, route, variables, is_here, true)
  session:setVariable("fipple_onward", leg or not is_here and "error/USER_NOT_REGISTERED" or "")
end

local function elements(tag, values)
  local lines = {}
  for index = 1, #values, 2 do
    lines[#lines + 1] = ('<%s name="%s" value="%s"/>\n')
      :format(tag, values[index], values[index + 1])
  end
  return table.concat(lines)
end

local function gateway_xml(peer, index)
  local parameters = elements("param", {
    "username", user_of(peer, own, index), "password", peer.password,
    "realm", realm_of(peer), "from-domain", realm_of(peer), "proxy", peer.addresses[index],
    "expire-seconds", #peers > MANY_PEERS and EXPIRES_SECONDS_MANY or EXPIRES_SECONDS,
    "retry-seconds", RETRY_SECONDS.down, "context", NO_CALLS,
    "register-transport", index < FIRST_TLS and "udp" or "tls",
  })
  -- mod_sofia compares the source of a challenge with an IPv6 address in brackets.
  local ipv6 = peer.addresses[index]:match("^%[(.*)%]")
  parameters = parameters .. (ipv6 and elements("param", { "gw-auth-acl", ipv6 .. "/128" }) or "")
  return ('<gateway name="%s">\n%s</gateway>\n'):format(gateway_of(peer, index), parameters)
end

local function user_xml(peer, index)
  local user = user_of(peer, peer.name, index)
  local parameters = elements("param", {
    "password", peer.password, "sip-force-extension", user,
    "sip-allow-multiple-registrations", "false",
  })
  local variables = elements("variable", {
    "user_context", NO_CALLS, "send-message-query-on-register", "false",
  })
  return ('<user id="%s" cacheable="true">\n<params>\n%s</params>\n'):format(user, parameters)
    .. ("<variables>\n%s</variables>\n</user>\n"):format(variables)
end

local function follow_ipv6()
  local is_needed = false
  for _, peer in ipairs(peers) do
    is_needed = is_needed or peer.is_ipv6 and peer.certificate ~= nil
  end
  Tls.follow_ipv6(is_needed)
end

local commands = {}

function commands.version()
  return "+OK " .. VERSION .. "\n"
end

function commands.secret(offered)
  if #read("fipple_ties.secret") ~= #offered then
    write("fipple_ties.secret", assert(#offered == 64 and offered, "a secret has 64 digits"))
  end
  return "+OK " .. read("fipple_ties.secret") .. "\n"
end

function commands.digests(kind)
  local is_ready = kind ~= "tls" or Tls.is_current()
  return Files.digests(function(file) return is_ready and file:match("^fipple_ties%.(peers)$") end)
end

function commands.put(...)
  local text = table.concat({ ... }, " ")
  if read("fipple_ties.peers") == text then
    return "+OK unchanged\n"
  end
  own, peers = parse(text)
  local gateways, domains = { external = "", [Tls.PROFILE] = "" }, ""
  for _, peer in ipairs(peers) do
    local users = ""
    if peer.is_ipv6 then
      -- Even an empty file has the keeper start that profile.
      gateways[IPV6_PROFILE] = gateways[IPV6_PROFILE] or ""
      gateways[Tls.IPV6_PROFILE] = gateways[Tls.IPV6_PROFILE] or ""
    end
    for index = 1, peer.password and LINES or 0 do
      local profile = profile_of(peer, index)
      users = users .. user_xml(peer, index)
      if peer.addresses[index] then
        gateways[profile] = gateways[profile] .. gateway_xml(peer, index)
      end
    end
    if peer.password then
      domains = domains .. ('<domain name="%s">\n%s</domain>\n'):format(realm_of(peer), users)
    end
  end
  local are_users_new = write("fipple_phones.~ties.xml", "<include>\n" .. domains .. "</include>\n")
  local files = {
    external = "fipple_gateways.ties.xml", [Tls.PROFILE] = "fipple_ties.gateways.xml",
    [IPV6_PROFILE] = "fipple_gateways6.ties.xml",
    [Tls.IPV6_PROFILE] = "fipple_ties.ipv6-gateways.xml",
  }
  for profile, file in pairs(files) do
    local before, wanted, has_changed = read(file), gateways[profile], false
    if wanted then
      has_changed = write(file, "<include>\n" .. wanted .. "</include>\n") or are_users_new
    elseif before ~= "" then
      Files.remove(folder .. "/" .. file)
      has_changed = true
    end
    if has_changed then
      for name in before:gmatch('<gateway name="(.-)"') do
        if not (wanted or ""):find(name, 1, true) then
          api:execute("sofia", "profile " .. profile .. " killgw " .. name)
        end
      end
      api:execute("sofia", "profile " .. profile .. " rescan")
      api:execute("xml_flush_cache", "")
    end
  end
  follow_ipv6()
  write("fipple_ties.peers", text)
  return "+OK\n"
end

function commands.dial(phone, route, variables, own_variables)
  variables = variables:gsub("%%(%x%x)", Common.from_hex)
  local contacts = Common.script("fipple_contacts.lua").of(phone)
  -- A telephone system gets the number that was called.
  local number = variables:match("X%-fipple%-number=([%d+*#]+)")
  contacts = number and contacts:gsub("^(.*):[^:@]+@", "%1:" .. number .. "@") or contacts
  return onward(phone, items(route), variables, contacts:find("^sofia/"))
    or (own_variables or "") .. contacts
end

-- Runs in a thread of its own. A line can be up while a router drops the audio.
function commands.test(name)
  local leg = commands.dial(ECHO, name, "process_cdr=false")
  local hex = Common.to_hex(leg)
  local result
  repeat
    freeswitch.msleep(1000)
    result = api:execute("lua", ("fipple_probe.lua call tie%.0f - - %s"):format(now, hex))
  until not result:find("running")
  if result:find("delay_ms") or result:find("obstacle") then
    remember("test." .. name, "up", HEARD_SECONDS)
  else
    -- On a line that is up, an unanswered call is as bad as a silent one.
    remember("test." .. name, result:find("answer_ms") and "silent" or "down", UNHEARD_SECONDS)
  end
  remember("testing", "", 0)
end

-- The result of the last test. Starts the next one if it is due, one at a time.
local function tested(peer)
  local result, counts = recall("test." .. peer.name)
  if not counts and not select(2, recall("testing")) then
    remember("testing", peer.name, TEST_SECONDS)
    api:execute("luarun", "fipple_ties.lua test " .. peer.name)
  end
  return result or "up"
end

local function retry(peer, state)
  local last, counts = recall("retry." .. peer.name)
  if not peer.password or counts and last == state then
    return
  end
  remember("retry." .. peer.name, state, RETRY_SECONDS[state])
  for index in pairs(peer.addresses) do
    if gateway_status(peer, index):find("<state>FAIL_WAIT<", 1, true) then
      local gateway = gateway_of(peer, index)
      api:execute("sofia", ("profile %s register %s"):format(profile_of(peer, index), gateway))
    end
  end
end

local function note_tls(peer)
  if not needs_tls(peer) then
    local proven = peer.certificate .. "\n"
    for _, other in ipairs(peers) do
      proven = proven .. (needs_tls(other) and other.certificate .. "\n" or "")
    end
    write("fipple_ties.proven", proven)
  end
end

function commands.check(...)
  local reply, to_test = "+OK\n", " " .. table.concat({ ... }, " ") .. " "
  local lacking = {}
  Tls.follow_address()
  follow_ipv6()
  for _, peer in ipairs(peers) do
    local hop, _, has_tls = next_hop(peer.name, true)
    local state = hop == peer and "up" or hop and "relayed" or "down"
    local is_plain = state == "up" and peer.certificate and not has_tls
    if hop == peer and has_tls then
      note_tls(peer)
    elseif peer.certificate then
      local plain = outbound(peer, 1) or outbound(peer, 2)
      lacking[peer.name] = plain and Tls.address(plain)
    end
    retry(peer, is_plain and "plain" or state)
    if state == "up" and to_test:find(" " .. peer.name .. " ", 1, true) then
      state = tested(peer)
    elseif state ~= "up" then
      api:execute("hash", "delete/fipple_ties/test." .. peer.name)
    end
    state = is_plain and state == "up" and "plain" or state
    reply = reply .. peer.name .. " " .. state .. "\n"
  end
  Common.script("fipple_tie_recovery.lua")(peers, lacking)
  return reply
end

local unpack = table.unpack or unpack -- luacheck: compat

if argv[1] == "admit" and session then
  admit()
elseif commands[argv[1] or ""] then
  local has_run, reply = Common.try(commands[argv[1]], unpack(argv, 2))
  if stream then
    stream:write(has_run and reply or "-ERR " .. tostring(reply) .. "\n")
  end
else
  stream:write("-USAGE: fipple_ties.lua secret | put | digests | check | dial | version\n")
end
