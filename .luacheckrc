-- The environment of a Redis script: Lua 5.1 and what Redis adds.
std = "lua51"
read_globals = {"redis", "KEYS", "ARGV", "bit", "cjson", "cmsgpack", "struct"}
max_line_length = false
