package server

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// tryFeatures returns what happens when a script calls INFO, and whether the server has and allows the commands of Redis Functions and
// BGREWRITEAOF: ok, denied or unsupported for each. It asks before it calls, since each denial adds an entry to the ACL LOG.
const tryFeatures = `local function ask(...)
  if not redis.acl_check_cmd then return 'ok' end
  local exists, is_allowed = pcall(redis.acl_check_cmd, ...)
  return not exists and 'unsupported' or is_allowed and 'ok' or 'denied'
end
local info = ask('INFO')
if info == 'ok' then
  local text = redis.pcall('INFO', 'replication')
  if type(text) ~= 'string' or not string.find(text, 'master_replid:', 1, true) then info = 'unsupported' end
end
local functions = redis.acl_check_cmd and 'ok' or 'unsupported'
for _, command in ipairs({{'FCALL', 'f', '0'}, {'FUNCTION', 'LIST'}, {'FUNCTION', 'LOAD', 'f'}, {'FUNCTION', 'DELETE', 'f'}}) do
  if functions == 'ok' then functions = ask(unpack(command)) end
end
return {info, functions, ask('BGREWRITEAOF')}`

// tryOptionalFeatures tries them as hosts use them, because a managed service may offer a command to clients and not to scripts.
func (s *Info) tryOptionalFeatures(ctx context.Context, server *Server) {
	found, err := server.rdb.Eval(ctx, tryFeatures, []string{server.ns.Key("version")}).StringSlice()
	if err != nil { // the check of the permissions says why
		return
	}
	info, functions, rewrite := found[0], found[1], found[2]
	s.ScriptsLackInfo, s.LacksAOFRewrite = info != "ok", rewrite == "unsupported"
	if functions == "ok" && server.rdb.FunctionList(ctx, redis.FunctionListQuery{LibraryNamePattern: "parley_*"}).Err() != nil {
		functions = "unsupported" // a proxy may reject what its servers have
	}
	switch {
	case functions != "ok":
		s.FunctionsProblem = "FUNCTION or FCALL is " + functions
	case server.sharded && !server.cluster:
		s.FunctionsProblem = "a sharding proxy may load them into only one server"
	case s.ScriptsLackInfo:
		s.FunctionsProblem = "scripts cannot call INFO"
	}
}
