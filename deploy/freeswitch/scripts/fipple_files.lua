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

-- Opens a pipe with one line for each name in a folder, which Lua cannot list by itself. With -f,
-- ls does not sort, which takes long for many files.
function Files.listing(path)
  return io.popen((Files.is_windows and "dir /b " or "ls -f ") .. Files.quoted(path))
end

return Files
