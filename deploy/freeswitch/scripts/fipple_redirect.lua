-- Decides whether a call may follow a carrier's redirect. Scripts that dial trunks load this file.
--
-- FreeSWITCH would follow it to any number, at the first number's rate, and to any server, such as
-- a carrier that trusts this switch's address.

-- For this long after a redirect, calls are prepared for another: see `Gateway.redirects`.
local EXPECTED_SECONDS = 30 * 86400

local api = freeswitch.API()
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Gateway = Common.script("fipple_gateway.lua")

---@param server string
---@return string
local function host_of(server)
  return (server:gsub(":%d+$", ""):lower())
end

---@param gateway Gateway
---@param ip string
---@return boolean
local function is_carriers(gateway, ip)
  for _, address in ipairs(Gateway.remembered(gateway)) do
    if host_of(address) == ip then
      return true
    end
  end
  for network in (gateway.params and gateway.params["fipple-approved"] or ""):gmatch("%S+") do
    if api:execute("acl", ip:match("[^%[%]]+") .. " " .. network) == "true" then
      return true
    end
  end
  return ip == host_of(gateway.server)
end

---@param gateway Gateway
---@param number string
---@param contact string
---@return string?
local function variables_for(gateway, number, contact)
  local user, server = contact:match("sips?:([%w+._-]+)[^@>]*@([%w.:%[%]-]+)")
  -- A name without digits is one of the carrier's announcements.
  if not user or user:find("%d") and user:gsub("^+", "") ~= number:gsub("^+", "") then
    return nil
  end
  local host, transport = host_of(server), gateway.transport
  local function request_uri(target)
    return ("sip_invite_req_uri=sip:%s@%s;transport=%s"):format(user, target, transport)
  end
  if not (host:find("^%d+%.%d+%.%d+%.%d+$") or host:find("^%[[%x:]+%]$")) then
    local own = gateway.params and gateway.params.proxy or gateway.server
    return host == host_of(own) and request_uri(own) or nil
  elseif is_carriers(gateway, host) then
    local address = host .. (server:match(":%d+$") or transport == "tls" and ":5061" or ":5060")
    local via = gateway.has_outbound_proxy and "" or "," .. Gateway.via(gateway, address)
    return request_uri(address) .. via
  end
end

---@param target string `sofia/gateway/<name>/<number>`
---@param contact string? the response's first Contact. Without it, the leg is dialed as before
---@return string? variables those that send a new leg there, if it is allowed
return function(target, contact)
  local name, number = target:match("^sofia/gateway/([^/]+)/(.*)$")
  local gateway = name and Gateway.find(name)
  if not gateway then
    return nil
  end
  Common.claim("fipple_redirects/" .. name, EXPECTED_SECONDS)
  local variables = not contact and "fipple_again=true" or variables_for(gateway, number, contact)
  if not variables then
    freeswitch.consoleLog("WARNING", ("fipple: %s redirects to %s, which is another number or "
      .. "not one of the trunk's addresses\n"):format(target, contact))
  end
  return variables
end
