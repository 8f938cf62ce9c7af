-- Fails if a script loads or calls one that the README does not put below it: see check-scripts.

---@param path string
---@return string
local function read(path)
  local file = assert(io.open(path))
  local text = file:read("*a")
  file:close()
  return text
end

local README, SCRIPTS = "deploy/freeswitch/README.md", "deploy/freeswitch/scripts/"

local depths = {}
for depth, name in read(README):match("| layer | scripts |(.-)\n\n"):gmatch("()`([%w_]+)`") do
  local file = "fipple_" .. name .. ".lua"
  assert(not depths[file], README .. " lists " .. name .. " twice")
  depths[file] = depth
end
for file in io.popen("ls " .. SCRIPTS):lines() do
  assert(depths[file], file .. " has no layer in " .. README)
end

for file, depth in pairs(depths) do
  local code = read(SCRIPTS .. file):gsub("%-%- [^\n]*", ""):gsub("execute(%b())", function(call)
    return call:find('^%("luarun"') and ""
  end)
  -- A hook or a timer has "lua " before the name, and so does not match.
  for other in code:gmatch("[\"'/](fipple_[%w_]+%.lua)") do
    assert((depths[other] or 0) >= depth,
      ("%s loads %s, which is not below it in %s"):format(file, other, README))
  end
end
