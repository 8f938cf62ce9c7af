-- Calls through a trunk that another switch has registered. fipple_legs.lua loads this file on the
-- caller's switch, and fipple_host.lua on the trunk's.
--
-- The caller's switch applies limits and credit to its leg, and that leg's CDR has the price. The
-- trunk's switch only passes the call on.

local ONWARD = "process_cdr=false,outbound_redirect_fatal=true,sip_sticky_contact=false,"
  .. "execute_on_originate_sdp=lua fipple_hold.lua early,"
  .. "media_mix_inbound_outbound_codecs=true,codec_string='PCMU,PCMA',sdp_m_per_ptime=false"

-- Besides X- and P- headers. Any other, such as Route, could send the trunk's login elsewhere.
local FOR_CARRIER = {
  sip_cid_type = true, absolute_codec_string = true, sip_h_Diversion = true, sip_h_Privacy = true,
  ["sip_h_Remote-Party-ID"] = true,
}

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Home = Common.script("fipple_home.lua")

local function is_for_carrier(assignment)
  local name = assignment:match("^([%w_-]+)=[^$,'|{}%[%]\\%c]*$") or ""
  return FOR_CARRIER[name] or name:find("^sip_h_[XxPp]%-")
end

-- An older fipple_emergency.lua uses `leg` until its call ends.
local Trunk = { leg = Home.trunk_leg }

-- Sends a leg that a node has decided to the trunk's switch. Returns what `Home.trunk_leg` does.
function Trunk.redirect(owner, variables, target, skipped)
  local gateway, number = target:match("^sofia/gateway/([^/]+)/(.*)$")
  local words = { "trunk", gateway, number }
  local rest = ("," .. variables):gsub(",([^,]*)", function(assignment)
    if is_for_carrier(assignment) then
      words[#words + 1] = assignment
      return ""
    end
  end)
  local own, link, switch = Home.trunk_leg(owner, gateway, words, skipped)
  return own and own .. rest, link, switch
end

function Trunk.dial(features, words)
  local gateway, number, variables = words[1] or "", words[2] or "", { ONWARD }
  if features.offers[gateway] and number:find("^[%d+*#]+$") then
    for index = 3, #words do
      variables[#variables + 1] = is_for_carrier(words[index]) and words[index] or nil
    end
    session:execute("multiset", "process_cdr=false hangup_after_bridge=true call_timeout=3600")
    local Gateway, own = Common.script("fipple_gateway.lua"), table.concat(variables, ",")
    local target, redirect = "sofia/gateway/" .. gateway .. "/" .. number, nil
    -- The cause of a redirect.
    session:setVariable("continue_on_fail", "REQUESTED_CHAN_UNAVAIL")
    api:execute("luarun", "fipple_hold.lua follow " .. session:get_uuid())
    for _ = 0, Gateway.REDIRECTS_MAX do
      local redirected = Gateway.expect_redirect(target)
      session:execute("bridge", (Gateway.leg(own, target, redirect)))
      redirect = redirected()
      if not redirect then
        break
      end
    end
    if session:ready() then
      session:hangup("REQUESTED_CHAN_UNAVAIL")
    end
    return true
  end
end

-- The words are the gateway, the number and the callback number.
function Trunk.dial_emergency(features, words)
  local gateway, number, callback = words[1] or "", words[2] or "", words[3] or ""
  if features.offers[gateway] and number:find("^%d+$") and callback:find("^[%w+]*$") then
    session:setVariable("process_cdr", "false")
    session:setVariable("fipple_emergency_number", number)
    session:setVariable("emergency_caller_id_number", callback)
    session:execute("lua", "fipple_emergency.lua through " .. gateway)
    return true
  end
end

return Trunk
