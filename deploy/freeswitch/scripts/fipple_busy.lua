-- Tells whether a call is occupied with something that needs no node, such as a conversation. Such
-- a call gets neither the fallback nor the comfort tone.
--
-- A library, which returns that function. Load it again for each batch of calls.

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local variable = Common.variable_or_error

-- Applications in which people stay although no node controls their call. fipple_queue.lua runs
-- fifo inside of lua, and then the switch names fifo.
local STAYS = {
  bridge = true, conference = true, fifo = true, record = true, rxfax = true, valet_park = true,
}

-- Who is parked or in a conference, as the switch tells it. Read once for all calls of a batch.
local listed

-- A caller whom an attended transfer connects to a parking slot waits there outside of any step.
local function is_present(uuid)
  listed = listed
    or (api:execute("valet_info") or "") .. (api:execute("conference", "list") or "")
  return listed:find(uuid, 1, true) ~= nil
end

-- bridge_to is set while the call is bridged. bridge_uuid and current_application keep their values
-- afterwards, so check that the step or command is running.
local function is_busy(uuid)
  if variable(uuid, "bridge_to") ~= "" then
    return true
  end
  local runs = variable(uuid, "fipple_run") ~= "" or variable(uuid, "current_loop") ~= ""
  return runs and STAYS[variable(uuid, "current_application")] or is_present(uuid)
    or variable(uuid, "fipple_emergency_number") ~= ""
end

return is_busy
