-- Lets only allowed SIP headers cross between a trunk and another leg. fipple_legs.lua loads this
-- file if either has fipple_headers: the names that its trunk allows, each after a "+".
--
--   Application: lua fipple_headers.lua strip [<header>...]
--          Runs on the new leg before its INVITE. The headers are those of its dial string.

local ALWAYS = { diversion = true, identity = true, privacy = true }

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")

---@param list string empty if all are allowed
---@param name string
---@return boolean
local function allows(list, name)
  local names = list:lower() .. "+"
  -- mod_sofia numbers the repetitions of a header.
  return list == "" or names:find("+" .. name:lower() .. "+", 1, true) ~= nil
    or names:find("+" .. name:lower():gsub("%-%d+$", "") .. "+", 1, true) ~= nil
end

-- The headers that mod_sofia would copy from a caller, and that need permission.
---@param caller string
---@return string[]
local function optional_headers(caller)
  local names = {}
  for _, name in ipairs(Common.sip_headers(caller)) do
    names[#names + 1] = not ALWAYS[name:lower()] and name or nil
  end
  return names
end

if argv and argv[1] == "strip" then
  local caller, own = Common.variable("originator"), "+" .. table.concat(argv, "+", 2)
  local from, to = Common.variable_of(caller, "fipple_headers"), Common.variable("fipple_headers")
  for _, name in ipairs(optional_headers(caller)) do
    if not (allows(own, name) or allows(from, name) and allows(to, name)) then
      session:setVariable("sip_h_" .. name, "")
    end
  end
  return
end

-- Changes the dial strings of a caller's legs.
---@param caller string
---@param legs string[]
return function(caller, legs)
  local is_from_trunk = Common.variable_of(caller, "fipple_headers") ~= ""
  local has_headers = optional_headers(caller)[1]
  for index, leg in ipairs(legs) do
    if leg:find("^%[") and (is_from_trunk or leg:find(",fipple_headers=", 1, true)) then
      -- This covers responses and BYE.
      local first = "[sip_copy_custom_headers=false"
      if has_headers then
        -- It comes before the hook that counts the INVITE's bytes.
        first = first .. ",execute_on_originate_fipple_headers=lua fipple_headers.lua strip"
        for name in leg:gmatch(",sip_h_([%w_-]+)=") do
          first = first .. " " .. name
        end
      end
      legs[index] = first .. "," .. leg:sub(2)
    end
  end
end
