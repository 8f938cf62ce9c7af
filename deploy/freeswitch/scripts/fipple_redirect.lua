-- Decides whether a call may follow a carrier's redirect. fipple_gateway.lua loads this file.
--
-- FreeSWITCH would follow it to any number, at the first number's rate, and to any server, such as
-- a carrier that trusts this switch's address.

local api = freeswitch.API()

---@param server string
---@return string
local function host_of(server)
  return (server:gsub(":%d+$", ""):lower())
end

---@param gateway Gateway
---@param addresses string[]
---@param ip string
---@return boolean
local function is_carriers(gateway, addresses, ip)
  for _, address in ipairs(addresses) do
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
---@param addresses string[] those of its server
---@param number string
---@param contact string
---@return string? request_uri nil if it may not
---@return string? address the next hop, if that changes
return function(gateway, addresses, number, contact)
  local user, server = contact:match("sips?:([%w+._-]+)[^@>]*@([%w.:%[%]-]+)")
  -- A name without digits is one of the carrier's announcements.
  if not user or user:find("%d") and user:gsub("^+", "") ~= number:gsub("^+", "") then
    return nil
  end
  local host, transport = host_of(server), gateway.transport
  local function request_uri(target)
    return ("sip:%s@%s;transport=%s"):format(user, target, transport)
  end
  if not (host:find("^%d+%.%d+%.%d+%.%d+$") or host:find("^%[[%x:]+%]$")) then
    local own = gateway.params and gateway.params.proxy or gateway.server
    return host == host_of(own) and request_uri(own) or nil
  elseif is_carriers(gateway, addresses, host) then
    local address = host .. (server:match(":%d+$") or transport == "tls" and ":5061" or ":5060")
    return request_uri(address), not gateway.has_outbound_proxy and address or nil
  end
end
