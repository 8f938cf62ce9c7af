-- Reconnects TLS tie lines after an outage, or once their port is open. fipple_ties.lua loads this
-- file.
--
-- TCP backs off for up to two minutes, and mod_sofia drops a connection only with its profile. That
-- interrupts the lines to all peers, so the profile restarts only if a line stays down although a
-- new connection gets through, only once per outage, and never during a call on it.
--
--   luarun fipple_tie_recovery.lua probe <peer> <address>

-- Each probe starts a process, so the peers take turns.
local PROBE_INTERVAL_SECONDS = 10

-- Enough for a registration, and for TCP to get over a short outage by itself.
local GRACE_SECONDS = 10

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Tls = Common.script("fipple_tie_tls.lua")

-- For each peer without TLS: when a probe got through, or "restarted".
local outages = Common.realm("fipple_tie_outages")

---@param name string
---@param address string
local function probe(name, address)
  if Common.script("fipple_files.lua").is_port_open(address) then
    outages("insert_ifempty", name, Common.tick())
    api:execute("sofia", "profile " .. Tls.profile_for(address) .. " register all")
  end
end

---@param profile string
---@return boolean has_restarted
local function restart(profile)
  return not api:execute("show", "channels as delim |"):find("|sofia/" .. profile .. "/", 1, true)
    and api:execute("sofia", "profile " .. profile .. " restart"):find("restarting") ~= nil
end

---@param peers {name: string}[]
---@param lacking table<string, string> the TLS address of each peer that answers only without TLS
local function recover(peers, lacking)
  local unprobed = {}
  for _, peer in ipairs(peers) do
    local name = peer.name
    local outage = lacking[name] and outages("select", name)
    local is_due = tonumber(outage or "") and Common.ms_since(outage) >= GRACE_SECONDS * 1000
    if is_due and restart(Tls.profile_for(lacking[name])) then
      outages("insert", name, "restarted")
    elseif is_due or not outage then
      outages("delete", name)
    elseif outage == "" then
      unprobed[#unprobed + 1] = name .. " " .. lacking[name]
    end
  end
  if unprobed[1] and Common.claim("fipple_ties/probing", PROBE_INTERVAL_SECONDS) then
    local turn = (tonumber(Common.hash("select", "fipple_ties", "turn")) or 0) % #unprobed + 1
    Common.hash("insert", "fipple_ties", "turn", turn)
    api:execute("luarun", "fipple_tie_recovery.lua probe " .. unprobed[turn])
  end
end

if argv[0] == "fipple_tie_recovery.lua" and argv[1] == "probe" then
  probe(argv[2], argv[3])
end
return recover
