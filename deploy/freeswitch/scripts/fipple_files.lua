-- Files and folders on the switch, for the other scripts.

local Files = { is_windows = package.config:sub(1, 1) == "\\" }

-- A path as an argument of the shell.
function Files.quoted(path)
  return Files.is_windows and '"' .. path .. '"' or "'" .. path:gsub("'", "'\\''") .. "'"
end

-- Returns nil if the file is missing.
function Files.read(path)
  local file = io.open(path, "rb")
  local text = file and file:read("*a")
  if file then
    file:close()
  end
  return text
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

-- Opens a pipe with one line for each name in a folder, which Lua cannot list by itself. With -f,
-- ls does not sort, which takes long for many files.
function Files.listing(path)
  return io.popen((Files.is_windows and "dir /b " or "ls -f ") .. Files.quoted(path))
end

-- The reply to `digests`: +OK, then "<name> <MD5>" for each file in the storage folder that
-- `name_of` names. The brackets keep the switch from trimming the text.
function Files.digests(name_of)
  local api = freeswitch.API()
  local folder = api:execute("global_getvar", "storage_dir")
  local lines, listing = { "+OK\n" }, Files.listing(folder)
  for file in listing:lines() do
    local name = name_of(file)
    local text = name and Files.read(folder .. "/" .. file)
    if text then
      lines[#lines + 1] = name .. " " .. api:execute("md5", "<" .. text .. ">") .. "\n"
    end
  end
  listing:close()
  return table.concat(lines)
end

return Files
