-- Dials without a caller. fipple_fax.lua, fipple_probe.lua and fipple_standby.lua load this file.

-- After these causes, another gateway would do no better.
local FINAL = {
  FACILITY_NOT_SUBSCRIBED = true, INVALID_NUMBER_FORMAT = true, NO_ANSWER = true,
  NO_USER_RESPONSE = true, NUMBER_CHANGED = true, OUTGOING_CALL_BARRED = true,
  UNALLOCATED_NUMBER = true, USER_BUSY = true, ALLOTTED_TIMEOUT = true, ORIGINATOR_CANCEL = true,
}

local api = freeswitch.API()
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")

local Dial = { FINAL = FINAL, from_hex = Common.from_hex }

-- Returns the answered leg, or nil and the cause. `variables` are those of the leg.
function Dial.directly(variables, target)
  local common = "ignore_early_media=true,absolute_codec_string=^^:PCMA:PCMU"
  local leg = freeswitch.Session(("{%s,%s}%s"):format(common, variables, target))
  if leg:ready() then
    return leg
  end
  return nil, leg:hangupCause()
end

-- fipple_outside.lua reads the account's limits from the caller's channel, and there is none.
function Dial.legs_of(account, places)
  local variables = { fipple_account = account, fipple_places = places }
  return Common.script("fipple_outside.lua").of({
    getVariable = function(_, name) return variables[name] end,
    setVariable = function(_, name, value) variables[name] = value end,
    get_uuid = function() return "t" .. api:execute("strepoch"):match("%d+") end,
  })
end

-- The same through carriers, within the account's limits and credit. The dial strings are in hex,
-- and are tried in turn. A third result says whether the switch has dialled at all.
function Dial.outside(variables, account, places, dial_strings)
  local leg, cause, has_dialled
  for _, hex in ipairs(dial_strings) do
    local outside = Dial.legs_of(account, places)
    local own, target = Dial.from_hex(hex):match("^%[(.-)%](.*)$")
    own, cause = outside:add(target, own, false)
    if own then
      local all = variables .. ",fipple_account=" .. account
      leg, cause = Dial.directly(all, (Common.script("fipple_gateway.lua").leg(own, target)))
      if leg then
        return leg, nil, true
      end
      has_dialled = has_dialled or cause ~= "INVALID_GATEWAY"
      outside:finish()
    end
    if FINAL[cause] then
      break
    end
  end
  return nil, cause, has_dialled
end

return Dial
