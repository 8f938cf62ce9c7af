-- Dials without a caller. fipple_fax.lua, fipple_probe.lua and fipple_standby.lua load this file.

-- After these causes, another gateway would do no better.
local FINAL = {
  FACILITY_NOT_SUBSCRIBED = true, INVALID_NUMBER_FORMAT = true, NO_ANSWER = true,
  NO_USER_RESPONSE = true, NUMBER_CHANGED = true, OUTGOING_CALL_BARRED = true,
  UNALLOCATED_NUMBER = true, USER_BUSY = true, ALLOTTED_TIMEOUT = true, ORIGINATOR_CANCEL = true,
  LOSE_RACE = true, PICKED_OFF = true,
}

-- With these, FreeSWITCH creates no leg that could report.
local WITHOUT_LEG = { GATEWAY_DOWN = true, INVALID_GATEWAY = true }

-- How long a leg that has ended may take to run its hangup hook.
local HOOK_MS, POLL_MS = 2000, 20

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local reports = Common.realm("fipple_reports")

-- An older fipple_standby.lua uses `FINAL` until its call ends.
local Dial = { FINAL = FINAL, from_hex = Common.from_hex }

-- Whether it is of no use to try another gateway. Same in Rust: tests/fixtures/rules.
---@param leg string its variables. Older nodes send fipple_final only for ring groups
---@param cause string
---@param report string? from its hangup hook: see fipple_outside.lua
---@return boolean
function Dial.is_final(leg, cause, report)
  local status, listed = (report or ""):match("^%d%d%d"), leg:match("fipple_final=([%d+]*)")
  if not (status and listed) or cause == "PROGRESS_TIMEOUT" then
    return FINAL[cause] or false
  elseif listed:find(status, 1, true) or tonumber(status) > 608 then
    return true
  end
  -- Cheap carriers send a 180 at once, and a 503 later.
  return status ~= "403" and not status:find("^5") and report:find("^%d+ %S+ rang") ~= nil
end

---@param target string
---@param report string?
---@return string? variables as `Gateway.redirect` returns them, if the leg was redirected
function Dial.redirect(target, report)
  local contact = (report or ""):match("^[^|]* >(%x+)")
  return contact and Common.script("fipple_gateway.lua").redirect(target, Common.from_hex(contact))
end

-- Returns the answered leg, or nil and the cause. `variables` are those of the leg. Unless they
-- have a caller's codecs, it offers only G.711.
function Dial.directly(variables, target)
  local common = "ignore_early_media=true"
    .. (variables:find("originator_codec=") and "" or ",absolute_codec_string=^^:PCMA:PCMU")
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

-- `Dial.directly` through one gateway. A third result is the report of a leg that has failed.
local function attempt(variables, own, target, redirect)
  local uuid = own:match(",origination_uuid=([%x-]+)")
  local dial_string = Common.script("fipple_gateway.lua").leg(own, target, redirect)
  reports("insert", uuid, "dialing")
  local leg, cause = Dial.directly(variables, dial_string)
  for _ = 1, HOOK_MS / POLL_MS do
    if leg or WITHOUT_LEG[cause] or reports("select", uuid) ~= "dialing" then
      break
    end
    freeswitch.msleep(POLL_MS)
  end
  local report = reports("select", uuid)
  reports("delete", uuid)
  return leg, cause, report
end

-- The same through carriers, within the account's limits and credit. The dial strings are in hex,
-- and are tried in turn. Also returns whether the switch has dialled at all, and the last SIP
-- response that ended a leg.
function Dial.outside(variables, account, places, dial_strings)
  local index, cause, has_dialled, response, redirect = 1, nil, nil, nil, nil
  variables = variables .. ",fipple_account=" .. account
  while dial_strings[index] do
    local outside = Dial.legs_of(account, places)
    local sent, target = Dial.from_hex(dial_strings[index]):match("^%[(.-)%](.*)$")
    local own, leg, report
    own, cause = outside:add(target, sent, false, "hash")
    if own then
      leg, cause, report = attempt(variables, own, target, redirect)
      if leg then
        return leg, nil, true
      end
      has_dialled = has_dialled or cause ~= "INVALID_GATEWAY"
      response = report:match(" | (%d.*)") or response
      outside:finish()
    end
    if Dial.is_final(sent, cause, report) then
      break
    end
    redirect = not redirect and Dial.redirect(target, report) or nil
    index = redirect and index or index + 1
  end
  return nil, cause, has_dialled, response
end

return Dial
