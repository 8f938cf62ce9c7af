-- Fails if a dialplan or a script expands a variable that may hold foreign text: see check-scripts.
-- FreeSWITCH parses an expanded value again, so a caller's name could run a command.

-- The variables besides fipple's own, by the reason why they are inert.
local INERT = {
  ["FreeSWITCH chooses the value"] = {
    "Answer-State", "Caller-Channel-Answered-Time", "Channel-Call-State", "Channel-State",
    "context", "current_application", "export_vars", "originate_disposition",
    "sip_auto_answer_detected", "sip_invite_failure_status", "sip_network_ip",
    "variable_fipple_payers", "variable_recovered",
  },
  ["the directory has it from a node"] = {
    "effective_caller_id_name", "emergency_caller_id_name", "emergency_caller_id_number",
  },
  ["it is checked on arrival"] = { "destination_number", "uuid" },
  ["a node sends it with a step"] = { "fd", "fe", "fn", "fx" },
  ["the condition before it has matched it"] = { "sip_h_X-fipple-phone", "sip_h_X-fipple-ticket" },
  ["a condition only compares it"] = { "sip_gateway" },
}

-- Nodes generate the last two.
local FILES = "deploy/freeswitch/*.xml deploy/freeswitch/scripts/*.lua "
  .. "node/layers/pbx/src/directory/admission.rs node/layers/pbx/src/directory/tickets.rs"

local is_inert = {}
for _, names in pairs(INERT) do
  for _, name in ipairs(names) do
    is_inert[name] = true
  end
end

-- A condition only compares its field, unless the field calls a command.
---@param field string
---@return string
local function with_commands_only(field)
  return field:find("(", 1, true) and field or ""
end

for path in io.popen("ls " .. FILES):lines() do
  local file = assert(io.open(path))
  local code = file:read("*a"):gsub("<!%-%-.-%-%->", ""):gsub("%-%- [^\n]*", "")
  file:close()
  -- `$${name}` is a global variable, which only the operator can set.
  for name in code:gsub('field="([^"]*)"', with_commands_only):gmatch("[^$]%${([%w_-]+)}") do
    assert(is_inert[name] or name:find("^fipple_"),
      ("%s expands ${%s}. Read it in a script, and pass it through fipple_inert.lua")
        :format(path, name))
  end
end
