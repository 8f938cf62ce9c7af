-- Hides a caller who withholds the name or number, and keeps what phones may see in
-- fipple_party_<name or number>. fipple_step.lua loads this file before a step that can connect the
-- caller with a phone.
--
-- FreeSWITCH takes the caller ID from P-Asserted-Identity, and shows it in many places: queues,
-- parking, pickup, BLF, and display updates after transfers. All of them read the caller profile,
-- so that is what this script changes. The CDR gets the real values from
-- fipple_withheld_<name or number>_<end of the uuid>.

-- Same in Rust: tests/fixtures/rules.
local MODE = "account_caller_id_privacy"
local ANONYMOUS = { anonymous = true, private = true, restricted = true, withheld = true }
local PRIVATE = { id = true, user = true, header = true }
local MODES = { full = "full", yes = "full", name = "name", number = "number", uri = "number" }

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Inert = Common.script("fipple_inert.lua")

-- Returns full, name, number or nil.
local function mode_of(variable)
  local chosen = MODES[variable(MODE):lower()]
  -- The headers of an outbound leg describe the other party.
  if variable("direction") == "outbound" then
    return chosen
  elseif ANONYMOUS[variable("sip_from_user"):lower()] then
    return "full"
  end
  for word in variable("sip_Privacy"):lower():gmatch("%a+") do
    if PRIVATE[word] then
      return "full"
    end
  end
  local sent = MODES[variable("sip_Remote-Party-ID"):lower():match(";privacy=(%a+)") or ""]
  return chosen and sent and chosen ~= sent and "full" or chosen or sent
end

-- Returns the `name` and `number` that phones see instead of the withheld ones.
return function(session)
  local function variable(name)
    return session:getVariable(name) or ""
  end
  -- Phones have theirs from the directory, and called legs from their dial string.
  if variable("fipple_party_number") == "" and variable("direction") == "inbound" then
    session:setVariable("fipple_party_name", Inert.name(variable("caller_id_name")))
    session:setVariable("fipple_party_number", Inert.number(variable("caller_id_number")))
  end
  local function replace(part, value)
    local real = variable("caller_id_" .. part)
    session:setVariable("fipple_party_" .. part, value)
    if real ~= value then
      local kept = "fipple_withheld_" .. part .. "_" .. session:get_uuid():sub(-8)
      session:setVariable(kept, session:getVariable(kept) or real)
      session:execute("set_profile_var", "caller_id_" .. part .. "=" .. value)
    end
  end
  local mode, number = mode_of(variable), variable("caller_id_number")
  if not mode then
    -- A phone's username need not be its extension.
    local extension = Inert.number(variable("fipple_party_number"))
    local is_own = number == variable("sip_from_user") and variable("direction") == "inbound"
    if is_own and extension ~= number and extension ~= "" and variable("fipple_device") ~= "" then
      replace("number", extension)
    end
    -- The profile keeps the carrier's name, because trunks get it too. So a contact's name needs
    -- fipple_party.lua after an attended transfer. The first bridge is spared its cost.
    if variable("fipple_party_contact") ~= "" then
      session:setVariable("execute_on_post_bridge_fipple_party",
        "set execute_on_pre_bridge_fipple_party=lua fipple_party.lua bridged")
    end
    return {}
  end
  local name = variable("caller_id_name")
  -- A caller without a name has the number in its place.
  local hides_name = mode ~= "number" or name == number or name == "Anonymous"
  local shown = {
    name = hides_name and "Anonymous" or nil, number = mode ~= "name" and "anonymous" or nil,
  }
  for part, value in pairs(shown) do
    replace(part, value)
  end
  -- An attended transfer can overwrite the variables with the INVITE's headers.
  session:setVariable(MODE, mode)
  -- Headers such as P-Charge-Info have the number too.
  session:setVariable("sip_copy_custom_headers", "false")
  -- What the callflow says about the call, such as "Sales", reveals nothing.
  local chosen = session:getVariable("account_caller_id_name")
  shown.name = shown.name and (chosen and Inert.name(chosen)
    or Inert.name(variable("account_caller_id_name_prefix"), shown.name))
  return shown
end
