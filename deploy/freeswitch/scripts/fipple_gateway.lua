-- Reads a gateway's state, and writes the legs through it. Each script that dials a trunk loads
-- this file.
--
-- Whoever controls a server's name can point it at a carrier that trusts this switch's address. So
-- unless the operator trusts the name, its gateway is pinned: calls go only to addresses that have
-- accepted its registration, whatever DNS says.

-- Realms of mod_hash, by gateway: where it is registered, how often calls have moved on to the
-- next address, and whether fipple_resolver.lua is registering it again.
local REGISTRARS, TURNS, MOVING = "fipple_registrar", "fipple_turns", "fipple_moving"

-- The realm with the address that has priority, for gateways that do not register.
local PREFERRED = "fipple_preferred"

-- Enough for a REGISTER to give up on a silent address, before and after its challenge. No gateway
-- moves more often than this.
local MOVE_SECONDS = 15
local POLL_MS = 100

-- How long DNS may take if the gateway can do without it. With timer-T1X64, that is under 6 s.
local DNS_MS = 400
-- And if it cannot.
local DNS_NEEDED_MS = 3000
local DNS_POLL_MS = 10

-- The realm with each server's last lookup: "<tick> ?" while it runs, then "<tick> <result>".
local LOOKUPS = "fipple_dns"

-- Calls share an answer for this long, and a lookup that hangs for that long: each takes a thread.
local ANSWER_MS, HANGING_MS = 2000, 10000

-- After this long, calls return to a name's first address.
local TURN_SECONDS = 300

-- How often a call is dialed again after a redirect. The first time may only be to read it.
local REDIRECTS_MAX = 2
-- For this long after a redirect, calls are prepared for another.
local REDIRECTS_SECONDS = 30 * 86400

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")

---@class Gateway
---@field name string
---@field server string the next hop: `host` or `host:port`
---@field params table<string, string>? nil if it is handwritten, or about to be replaced

local Gateway = {
  REGISTRARS = REGISTRARS, MOVING = MOVING, MOVE_SECONDS = MOVE_SECONDS, LOOKUPS = LOOKUPS,
  DNS_MS = DNS_MS, DNS_NEEDED_MS = DNS_NEEDED_MS, PREFERRED = PREFERRED,
  REDIRECTS_MAX = REDIRECTS_MAX,
}

---@param kind string
---@param name string
---@return string
function Gateway.file_name(kind, name)
  return kind .. "." .. name:gsub("[^%w_-]", "_")
end

---@param name string
---@return string
local function stored(name)
  return Files.read(api:execute("global_getvar", "storage_dir") .. "/fipple_" .. name) or ""
end

-- A text file of fipple_carriers.lua; empty if it is missing.
---@param kind string
---@param name string
---@return string
function Gateway.read(kind, name)
  local file = Gateway.file_name(kind, name)
  local unwritten = Common.hash("select/fipple_unwritten", file)
  return unwritten:find("^%x+$") and Common.from_hex(unwritten) or stored(file .. ".txt")
end

-- A file of a gateway's trunk, of the kind `gateways` or `gateways6`; empty if it is missing.
---@param kind string
---@param name string
---@return string
function Gateway.trunk_file(kind, name)
  local trunk = name:match("^([%w_-]+)%-%d+[%l-]*$")
  return trunk and stored(kind .. "." .. trunk .. ".xml") or ""
end

local configuration

---@return string
function Gateway.sofia_configuration()
  configuration = configuration
    or api:execute("xml_locate", "configuration configuration name sofia.conf")
  return configuration
end

---@param xml string
---@param name string
---@return table<string, string>
local function params_in(xml, name)
  local params, start = {}, xml:find('<gateway name="' .. name .. '"', 1, true)
  local element = start and xml:match(".-</gateway>", start) or ""
  for key, value in element:gmatch('name="([^"]+)" value="([^"]+)"') do
    params[key] = value:gsub("&#(%d%d?);", string.char)
  end
  return params
end

---@param name string
---@return string? mark nil if the gateway is handwritten or missing
local function mark_of(name)
  return api:execute("sofia_gateway_data", name .. " ivar fipple_settings"):match("^(%x+)%s*$")
end

-- A gateway's status shows few of its settings, so these are from its file.
---@param name string
---@param mark string?
---@return table<string, string>?
local function params_of(name, mark)
  for _, kind in ipairs(mark and { "gateways", "gateways6" } or {}) do
    local params = params_in(Gateway.trunk_file(kind, name), name)
    if params.fipple_settings == mark then
      return params
    end
  end
  return nil
end

---@param server string
---@return boolean
function Gateway.needs_dns(server)
  return server:find("^[^%[]*%a") ~= nil
end

---@param name string
---@param status string its XML status
---@return Gateway
function Gateway.parse(name, status)
  local proxy, mark, outbound = status:match("<proxy>(.-)</proxy>"), mark_of(name), nil
  if mark then
    outbound = api:execute("sofia_gateway_data", name .. " ivar fipple_proxy"):match("^[%w%[]%S*")
  elseif proxy then
    outbound = params_in(Gateway.sofia_configuration(), name)["outbound-proxy"]
  end
  local contact, params = status:match("<contact>(.-)</contact>") or "", params_of(name, mark)
  local server = (outbound or proxy or ""):gsub("^sips?:", ""):match("^[%w._:%[%]-]*")
  local needs_dns = Gateway.needs_dns(server)
  return {
    name = name,
    profile = status:match("<profile>(.-)</profile>"),
    server = server,
    params = params,
    needs_dns = needs_dns,
    is_handwritten = not mark,
    -- An edit must not unpin it for a moment.
    is_pinned = mark and needs_dns and (not params or params["fipple-pinned"]),
    has_outbound_proxy = outbound ~= nil,
    has_password = status:find("<password>yes<") ~= nil,
    registers = not status:find("<state>NOREG<"),
    is_up = not status:find("<status>DOWN<"),
    transport = contact:match("transport=(%a+)") or "udp",
    family = contact:find("@%[") and "-6" or "-4",
  }
end

---@param name string
---@return Gateway?
function Gateway.find(name)
  local status = api:execute("sofia", "xmlstatus gateway " .. name)
  return not status:find("^Invalid") and Gateway.parse(name, status) or nil
end

-- The same if a node has written it. Finding any other reads the whole configuration.
---@param name string
---@return Gateway?
function Gateway.find_managed(name)
  return mark_of(name) and Gateway.find(name)
end

-- Those that a gateway's profile can send to. It may have moved, and other switches may differ.
---@param gateway Gateway
---@param addresses string[]
---@return string[]
local function of_own_family(gateway, addresses)
  local own = {}
  for _, address in ipairs(addresses) do
    own[#own + 1] = (address:find("^%[") and "-6" or "-4") == gateway.family and address or nil
  end
  return own
end

-- The addresses that a gateway had when it was last up.
---@param gateway Gateway
---@return string[]
function Gateway.remembered(gateway)
  local addresses = Common.words(Gateway.read("resolved", gateway.name))
  return table.remove(addresses, 1) == gateway.server and of_own_family(gateway, addresses) or {}
end

---@param gateway Gateway
---@return string? address where it is registered, if that is known
function Gateway.registrar(gateway)
  return gateway.registers and Common.hash("select", REGISTRARS, gateway.name):match("^%S+:%d+$")
    or nil
end

-- Scripts cannot see SRV priorities, only where FreeSWITCH has sent a REGISTER or a call.
---@param gateway Gateway
---@return string? address
function Gateway.preferred(gateway)
  return Gateway.registrar(gateway)
    or Common.hash("select", PREFERRED, gateway.name .. "@" .. gateway.server):match("^%S+:%d+$")
end

-- Where a pinned gateway may send calls: to this switch's registrar, then to those of others.
---@param gateway Gateway
---@return string[]
function Gateway.accepted(gateway)
  local own = gateway.is_up and Gateway.registrar(gateway) or ""
  local others = gateway.params and gateway.params["fipple-registrars"] or ""
  local addresses, seen = {}, {}
  for ip, port in (own .. " " .. others):gmatch("(%S+)(:%d+)") do
    -- Some servers respond from another port.
    local address = ip .. (gateway.server:match(":%d+$") or port)
    addresses[#addresses + 1], seen[address] = not seen[address] and address or nil, true
  end
  addresses = of_own_family(gateway, addresses)
  return addresses[1] and addresses or Gateway.remembered(gateway)
end

-- The variables that send an INVITE to one address. Unlike a proxy, a Route header leaves the rest
-- of the dialog to the carrier.
---@param gateway Gateway
---@param address string
---@param as_proxy boolean?
---@return string
function Gateway.via(gateway, address, as_proxy)
  local ip, port = address:match("^(.*):(%d+)$")
  local transport = gateway.transport
  local wildcard = gateway.params and (gateway.params.sip_route_uri or ""):match("%*[^:;]+")
  if transport == "tls" then
    -- The certificate is checked against the name.
    address = (wildcard or gateway.server:gsub(":%d+$", "")) .. ":" .. port .. ";maddr=" .. ip
  end
  local uri = "sip:" .. address .. (transport == "udp" and "" or ";transport=" .. transport)
  if as_proxy or wildcard or gateway.has_outbound_proxy then
    return "sip_route_uri=" .. uri
  end
  -- A recovered call would take it for the dialog's route set.
  return "sip_invite_route_uri=<" .. uri .. ";lr>,"
    .. "execute_on_answer_fipple_route=unset sip_invite_route_uri"
end

---@param gateway Gateway
---@return integer
local function turn_of(gateway)
  return not gateway.registers and tonumber(Common.hash("select", TURNS, gateway.name)) or 0
end

-- Has a pinned gateway look for another address, after one has failed.
---@param gateway Gateway
function Gateway.move(gateway)
  if not gateway.registers then
    Common.hash("insert", TURNS, gateway.name, ("%d"):format(turn_of(gateway) + 1))
  elseif Common.claim("fipple_moved/" .. gateway.name, MOVE_SECONDS) then
    Common.hash("insert", MOVING, gateway.name, "1")
    api:execute("luarun", "fipple_resolver.lua register " .. gateway.name)
  end
end

---@param gateway Gateway a pinned one
---@param as_proxy boolean?
---@param attempts integer? how often this call has tried it
---@return string? name the gateway that answers challenges; nil if no address is known yet
---@return string? via
function Gateway.pinned_hop(gateway, as_proxy, attempts)
  local addresses, lifeline = Gateway.accepted(gateway), gateway.name .. "-lifeline"
  if not addresses[1] then
    return nil
  end
  local address = addresses[(gateway.registers and attempts or turn_of(gateway)) % #addresses + 1]
  -- The gateway itself ignores challenges from an address that DNS no longer lists.
  local acl = (params_of(lifeline, mark_of(lifeline)) or {})["gw-auth-acl"] or ""
  local is_listed = ("," .. acl):find("," .. address:match("([%x.:]+)%]?:%d+$") .. "/", 1, true)
  return is_listed and lifeline or gateway.name, Gateway.via(gateway, address, as_proxy)
end

---@param gateway Gateway
---@return string
function Gateway.lookup_key(gateway)
  return LOOKUPS .. "/" .. gateway.transport .. gateway.family .. ":" .. gateway.server
end

-- Has fipple_resolver.lua look up a gateway's server, unless it has just done so.
---@param gateway Gateway
---@param wait_ms integer from the start of that lookup
---@param answer_ms integer? how old an answer may be
---@return string[]? addresses nil if DNS does not answer in time
---@return boolean? has_several
function Gateway.look_up(gateway, wait_ms, answer_ms)
  local key = Gateway.lookup_key(gateway)
  local tick, result = Common.hash("select", key):match("^(%d+) (.*)")
  local valid_ms = result == "?" and HANGING_MS or answer_ms or ANSWER_MS
  if not tick or Common.ms_since(tick) > valid_ms then
    tick, result = ("%.0f"):format(Common.tick() or 0), "?"
    Common.hash("insert", key, tick .. " ?")
    api:execute("luarun", "fipple_resolver.lua ask " .. gateway.name)
  end
  while result == "?" and Common.tick() and Common.ms_since(tick) < wait_ms do
    freeswitch.msleep(DNS_POLL_MS)
    result = Common.hash("select", key):match("^%d+ (.*)") or "?"
  end
  return result ~= "?" and Common.words(result:sub(2)) or nil, result:sub(1, 1) == "+"
end

-- Chooses where an INVITE goes, so that it never waits for a silent DNS server.
---@param own Gateway
---@param attempts integer how many of its addresses have been tried
---@param look_up fun(is_needed: boolean): string[]?, boolean? as `Gateway.look_up`
---@return string? name the gateway to dial; nil if it would hang, or is pinned to no address yet
---@return string? via the variable that sends the INVITE to one address
function Gateway.hop(own, attempts, look_up)
  local lifeline = mark_of(own.name .. "-lifeline") and own.name .. "-lifeline"
  local name = own.is_up and own.name or lifeline
  if not name then
    return not own.is_pinned and own.name or nil
  elseif not own.needs_dns then
    return name
  elseif own.is_pinned then
    -- Without DNS, the names in the carrier's response are of no use either.
    return Gateway.pinned_hop(own, not look_up(false), attempts)
  end
  -- Before it answers a challenge, any gateway but a lifeline looks up its server again.
  local known = (lifeline or not own.has_password) and Gateway.remembered(own) or {}
  local found, has_several = look_up(not known[1])
  if known[1] and not (found and found[1]) then
    return lifeline or own.name, Gateway.via(own, known[attempts % #known + 1], true)
  elseif found then
    -- FreeSWITCH would wait for each silent address in turn. The name itself comes last.
    local address = has_several and found[attempts % (#found + 1) + 1]
    return name, address and Gateway.via(own, address) or nil
  end
end

-- What `sofia/gateway/` would set up, for a leg that dials the server's URI instead. That is the
-- only way to use a lifeline's login, or to send a Contact that has the gateway's long name once.
---@param gateway Gateway
---@param login string the gateway that answers challenges
---@return table<string, string>
local function settings_of(gateway, login)
  local params = gateway.params
  local settings = {
    sip_gateway_name = gateway.name, sip_use_gateway = login, sip_cid_type = "pid",
    sip_contact_user = params["extension-in-contact"] and params.username or "gw+" .. gateway.name,
    sip_transport = gateway.transport, sip_invite_domain = params["from-domain"],
    sip_route_uri = params.sip_route_uri or params["outbound-proxy"],
    rtp_secure_media = params.rtp_secure_media, sofia_suppress_url_encoding = "true",
  }
  if params["caller-id-in-from"] ~= "true" then
    settings.sip_invite_domain = params["from-domain"] or params.proxy
    settings.sip_invite_from_uri = "sip:" .. params.username .. "@" .. settings.sip_invite_domain
  end
  return settings
end

-- The dial string of a leg whose next hop has been chosen.
---@param gateway Gateway?
---@param name string its name, or that of its lifeline
---@param variables string
---@param number string
---@return string
function Gateway.dial_string(gateway, name, variables, number)
  local all, target = { variables }, "sofia/gateway/" .. name .. "/" .. number
  local is_udp = not gateway or gateway.transport == "udp"
  if gateway and gateway.params and gateway.params.username
    and (name ~= gateway.name or gateway.is_up and (is_udp or gateway.is_pinned)) then
    target = ("sofia/%s/sip:%s@%s"):format(gateway.profile, number, gateway.params.proxy)
    for key, value in pairs(settings_of(gateway, name)) do
      all[#all + 1] = not variables:find("," .. key .. "=", 1, true) and key .. "=" .. value or nil
    end
  end
  if is_udp then
    local hook = "execute_on_originate_fipple_invite=lua fipple_invite.lua"
    for header in variables:gmatch(",sip_h_([%w_-]+)=") do
      hook = hook .. " " .. header
    end
    all[#all + 1] = hook
  end
  return "[" .. table.concat(all, ",") .. "]" .. target
end

-- Whether the carrier has redirected a call lately.
---@param target string
---@return boolean
function Gateway.redirects(target)
  return Common.hash("select/fipple_redirects", target:match("^sofia/gateway/([^/]*)") or "") == "1"
end

---@param target string
---@param contact string? a redirect's first Contact. Without it, the leg is dialed as before
---@return string? variables those that send a new leg there, if it is allowed
function Gateway.redirect(target, contact)
  local name, number = target:match("^sofia/gateway/([^/]+)/(.*)$")
  local gateway = name and Gateway.find(name)
  if not gateway then
    return nil
  end
  Common.claim("fipple_redirects/" .. name, REDIRECTS_SECONDS)
  if not contact then
    return "fipple_again=true"
  end
  local uri, address =
    Common.script("fipple_redirect.lua")(gateway, Gateway.remembered(gateway), number, contact)
  if uri then
    return "sip_invite_req_uri=" .. uri .. (address and "," .. Gateway.via(gateway, address) or "")
  end
  freeswitch.consoleLog("WARNING", ("fipple: %s redirects to %s, which is another number or not "
    .. "one of the trunk's addresses\n"):format(target, contact))
end

-- Call this before a `bridge` to one gateway, and its result afterward. If the carrier has
-- redirected the leg, that returns what `Gateway.redirect` does.
---@param target string
---@return fun(): string?
function Gateway.expect_redirect(target)
  local cause, is_expected = "last_bridge_proto_specific_hangup_cause", Gateway.redirects(target)
  session:setVariable(cause, "")
  if is_expected then
    -- Only the leg's CDR has the Contact, and that is too costly for all trunks.
    session:setVariable("failed_xml_cdr_prefix", "fipple_failed")
  end
  return function()
    local cdr = Common.variable("fipple_failed_1")
    if is_expected then
      session:setVariable("failed_xml_cdr_prefix", "")
      session:setVariable("fipple_failed_1", "")
      session:setVariable("fipple_failed_total", "")
    end
    if Common.variable(cause):find("^sip:30") and session:ready() then
      local contact = cdr:match("<sip_redirected_to>(.-)<")
      contact = contact and contact:gsub("%%(%x%x)", Common.from_hex)
      -- If the CDR has no Contact either, dialing again would not find one.
      return (contact or not is_expected) and Gateway.redirect(target, contact) or nil
    end
  end
end

-- Waits for the outcome of a move. Returns the next hop as `pinned_hop` does.
---@param gateway Gateway
---@param as_proxy boolean?
local function hop_after_move(gateway, as_proxy)
  Gateway.move(gateway)
  for _ = 1, MOVE_SECONDS * 1000 / POLL_MS do
    if Common.hash("select", MOVING, gateway.name) ~= "1" then
      break
    end
    freeswitch.msleep(POLL_MS)
  end
  return Gateway.pinned_hop(gateway, as_proxy)
end

-- The next hop of an ordinary leg, as `Gateway.hop` returns it.
---@param gateway Gateway
---@param turn integer
---@param is_last boolean whether no other gateway follows
local function ordinary_hop(gateway, turn, is_last)
  -- A gateway that is down gets calls only if DNS may be the reason.
  if not gateway.is_up and (Gateway.look_up(gateway, DNS_MS) or {})[1] then
    return nil
  end
  local login, via = Gateway.hop(gateway, turn, function(is_needed)
    local found, has_several = Gateway.look_up(gateway, is_needed and DNS_NEEDED_MS or DNS_MS)
    local preferred = has_several and not is_last and Gateway.preferred(gateway)
    for index, address in ipairs(found or {}) do
      if address == preferred then
        table.insert(found, 1, table.remove(found, index))
        return found, true
      end
    end
    return found
  end)
  if login or not gateway.is_up then
    return login, via
  elseif gateway.is_pinned then
    return hop_after_move(gateway)
  end
  -- FreeSWITCH could still have the name in its cache.
  return is_last and gateway.name or nil
end

-- The dial string of an ordinary leg.
---@param variables string
---@param target string any but a gateway stays as it is
---@param redirect string? from `Gateway.redirect`
---@return string
---@return (fun(status: string?): boolean)? fails_over for a leg to one address: takes the leg's SIP
--- status, and says whether to dial it again, as FreeSWITCH would try a name's next address
function Gateway.leg(variables, target, redirect)
  local name, number = target:match("^sofia/gateway/([^/]+)/(.*)$")
  if not name then
    return "[" .. variables .. "]" .. target
  end
  local gateway = Gateway.find(name)
  local function dial_string(login, more)
    local all = { variables, more }
    all[#all + 1] = redirect
    return Gateway.dial_string(gateway, login, table.concat(all, ","), number)
  end
  if not (gateway and gateway.needs_dns) then
    return dial_string(name)
  end
  local is_last = not variables:find(",fipple_may_rest=true", 1, true)
  local turn = not gateway.is_pinned and tonumber(Common.hash("select", TURNS, name)) or 0
  local login, via = ordinary_hop(gateway, turn, is_last)
  if not login then
    return "[" .. variables .. "]error/GATEWAY_DOWN"
  elseif not via then
    local uuid = not (redirect or Gateway.preferred(gateway))
      and variables:match(",origination_uuid=([%x-]+)")
    local hook = "api_on_answer_hop=luarun fipple_resolver.lua answered %s %s"
    return dial_string(login, uuid and hook:format(name, uuid) or nil)
  end
  return dial_string(login, via), function(status)
    if status ~= "408" and status ~= "503" then
      return false
    elseif not gateway.is_pinned then
      Common.claim(TURNS .. "/" .. name, TURN_SECONDS)
      Common.hash("insert", TURNS, name, ("%d"):format(turn + 1))
      return is_last and Gateway.remembered(gateway)[2] ~= nil
    elseif not is_last then
      -- The next gateway is quicker.
      Gateway.move(gateway)
      return false
    end
    return select(2, hop_after_move(gateway, via:find("^sip_route_uri") ~= nil)) ~= via
  end
end

return Gateway
