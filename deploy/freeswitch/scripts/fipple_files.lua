-- Files and folders on the switch, for the other scripts.
--
-- Commands are limited to the shell and to what OpenWrt's BusyBox has. A missing file is no
-- failure. Any other is logged, which raises a notice, and returned as nil and the reason: an error
-- would end the call that the script serves.

local ENOENT = 2

-- How long `prune` keeps a file.
local WEEK_SECONDS = 7 * 86400

local Files = { IS_STATELESS = true, is_windows = package.config:sub(1, 1) == "\\" }

-- A path as an argument of the shell.
function Files.quoted(path)
  return Files.is_windows and '"' .. path .. '"' or "'" .. path:gsub("'", "'\\''") .. "'"
end

local function failed(verb, reason)
  local problem = ("cannot " .. verb .. " " .. reason):gsub("%s+$", ""):gsub("%c", " ")
  freeswitch.consoleLog("ERR", "fipple_files.lua: " .. problem .. "\n")
  return nil, problem
end

-- Returns only nil if the file is missing. `read` gets the open file, to read a part of it.
function Files.read(path, read)
  local file, problem, code = io.open(path, "rb")
  if code == ENOENT then
    return nil
  elseif not file then
    return failed("read", problem)
  end
  local text
  text, problem = (read or file.read)(file, "*a")
  file:close()
  if problem then
    return failed("read", path .. ": " .. problem)
  end
  return text or ""
end

-- For a file or a folder. One that is out of reach is not missing.
function Files.is_missing(path)
  -- Renaming something to its own name changes nothing, but fails on a read-only disk.
  return not os.rename(path, path) and select(3, io.open(path, "rb")) == ENOENT
end

-- Returns true if the file is gone.
function Files.remove(path)
  local is_removed, problem = os.remove(path)
  if is_removed or Files.is_missing(path) then
    return true
  end
  return failed("delete", problem)
end

-- Creates a folder. On Windows, it has the permissions of its parent.
function Files.make_folder(path, is_private)
  local options = Files.is_windows and "" or is_private and "-p -m 700 " or "-p "
  return os.execute("mkdir " .. options .. Files.quoted(path))
end

-- Replaces a private file in one step. Returns a reply: +OK, "+OK unchanged" or -ERR.
function Files.replace(path, text)
  if Files.read(path) == text then
    return "+OK unchanged\n"
  end
  local new_path = path .. ".new"
  local file, problem = io.open(new_path, "wb")
  -- FreeSWITCH does not always create the folder.
  if not file and Files.make_folder(path:match("^(.*)/")) then
    file, problem = io.open(new_path, "wb")
  end
  if not file then
    return "-ERR " .. problem .. "\n"
  end
  -- It contains passwords. FreeSWITCH also copies its whole configuration into a file in its log
  -- folder. On Windows, the permissions of the folders count.
  if not Files.is_windows then
    local api = freeswitch.API()
    os.execute("exec chmod 600 " .. Files.quoted(new_path))
    if api:execute("hash", "insert_ifempty/fipple/private_logs/1"):find("^%+OK") then
      os.execute("chmod o-rwx " .. Files.quoted(api:execute("global_getvar", "log_dir")))
    end
  end
  local done
  done, problem = file:write(text)
  -- A full disk can also show up here.
  local closed, problem_closing = file:close()
  if not done or not closed then
    os.remove(new_path)
    return "-ERR " .. tostring(problem or problem_closing) .. "\n"
  end
  done, problem = os.rename(new_path, path)
  return done and "+OK\n" or "-ERR " .. problem .. "\n"
end

-- The output of shell commands in a folder, with their errors. Lua 5.1 has no exit status for it.
local function run_in(folder, commands)
  local form = Files.is_windows and "(cd /d %s && %s) 2>&1" or "exec 2>&1; LC_ALL=C; cd %s && %s"
  local pipe, problem = io.popen(form:format(Files.quoted(folder), commands))
  local output = pipe and pipe:read("*a")
  if pipe then
    pipe:close()
  end
  return output or problem or ""
end

-- The names in a folder, in order; none if it is missing. BusyBox's ls would fail whenever a file
-- vanishes under it, so the shell lists them. The slash, which no name contains, proves success.
function Files.list(folder)
  if Files.is_missing(folder) then
    return {}
  end
  local command = Files.is_windows and "(dir /b & echo /)" or "true <. && printf '%s\\n' * /"
  local output, names = run_in(folder, command), {}
  if output:sub(-2) ~= "/\n" then
    return failed("list", folder .. ": " .. output:sub(-200))
  end
  for name in output:gmatch("[^\n/]+") do
    names[#names + 1] = name ~= "*" and name or nil
  end
  return names
end

-- For the previous release's scripts, which an upgrade replaces after this file.
function Files.listing(folder)
  local text = table.concat(assert(Files.list(folder)), "\n")
  return { lines = function() return text:gmatch("[^\n]+") end, close = function() end }
end

-- Deletes the matching files that were last "read" or "written" over a week ago, but spares so many
-- of the latest, and the keys of `is_needed`. OpenWrt has no stat, and its find has neither -atime
-- nor -delete. So ls sorts the files together with a marker of that age.
function Files.prune(folder, pattern, last, spared, is_needed)
  if Files.is_windows or Files.is_missing(folder) then
    return true
  end
  local api = freeswitch.API()
  local marker = "fipple.marker." .. api:execute("create_uuid"):match("%S+")
  local time = os.date("!%Y%m%d%H%M", math.max(0, api:execute("strepoch") - WEEK_SECONDS))
  local output = run_in(folder,
    ("TZ=UTC0 touch -t %s %s && ls -t%s"):format(time, marker, last == "read" and "u" or ""))
  os.remove(folder .. "/" .. marker)
  local is_old, count = false, 0
  for name in output:gmatch("[^\n]+") do
    is_old = is_old or name == marker
    if name:find(pattern) then
      count = count + 1
      if is_old and count > spared and not (is_needed and is_needed[name]) then
        Files.remove(folder .. "/" .. name)
      end
    end
  end
  if not is_old then
    return failed("clean up", folder .. ": " .. output:sub(-200))
  end
  return true
end

-- The free space on a folder's disk; nil if it is unknown.
---@param folder string
---@return number?
function Files.free_bytes(folder)
  local kilobytes = not Files.is_windows and run_in(folder, "df -Pk ."):match("(%d+)%s+%d+%%")
  return kilobytes and tonumber(kilobytes) * 1024 or nil
end

-- Whether an IP address and port accept a TCP connection within two seconds. Debian has bash, and
-- BusyBox has nc. Inherited sockets would keep a restarting FreeSWITCH from binding its ports.
function Files.is_port_open(address)
  local probe = [[
    for file in /proc/$$/fd/*; do [ "${file##*/}" -gt 2 ] && eval "exec ${file##*/}>&-"; done
    if [ "$BASH" ]; then : >"/dev/tcp/$0/$1"; else exec nc "$0" "$1" >/dev/null; fi &
    client=$!
    (sleep 2; kill -9 $client) >/dev/null &
    wait $client && echo open
    kill -9 $!]]
  local shell = [[exec "$(command -v bash || echo sh)" -c '%s' %s %s 2>/dev/null]]
  return run_in("/", shell:format(probe, address:match("^%[?([%x.:]+)%]?:(%d+)$"))) == "open\n"
end

-- The reply to `digests`: +OK, then "<name> <MD5>" for each file in the storage folder that
-- `name_of` names. The brackets keep the switch from trimming the text.
function Files.digests(name_of)
  local api = freeswitch.API()
  local folder = api:execute("global_getvar", "storage_dir")
  local lines, files, problem = { "+OK\n" }, Files.list(folder)
  if not files then
    return "-ERR " .. problem .. "\n"
  end
  for _, file in ipairs(files) do
    local name = name_of(file)
    local text = name and Files.read(folder .. "/" .. file)
    if text then
      lines[#lines + 1] = name .. " " .. api:execute("md5", "<" .. text .. ">") .. "\n"
    end
  end
  return table.concat(lines)
end

return Files
