-- Starts the scripts that must run after a restart, even if no node does. It is the only startup
-- script: the first Lua state sets up mod_lua without a lock, and a second one beside it can crash
-- the switch. mod_lua's pause of 10 ms between them is too short for a router.
--
--   Startup: fipple_startup.lua <script>...
--          Runs `luarun <script> start` for each.

-- luarun exists once mod_lua has finished loading. Together, these allow it a minute.
local PAUSE_MS = 10
local PAUSES_MAX = 6000

local api = freeswitch.API()

---@param script string
---@return boolean
local function start(script)
  for _ = 1, PAUSES_MAX do
    if (api:execute("luarun", script .. " start") or ""):find("^%+OK") then
      return true
    end
    freeswitch.msleep(PAUSE_MS)
  end
  return false
end

for _, script in ipairs(argv) do
  if not start(script) then
    freeswitch.consoleLog("ERR", "fipple: cannot start " .. script .. "\n")
  end
end
