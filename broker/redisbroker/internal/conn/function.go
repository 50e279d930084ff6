package conn

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/scripts"
	"parley/broker/redisbroker/internal/server"
)

// FunctionUse says when a client calls the hot scripts as Redis Functions. Only tests change it.
type FunctionUse int

// The uses of functions.
const (
	FunctionsWhenBusy FunctionUse = iota
	FunctionsNever
	FunctionsAtOnce
)

const (
	// warmCalls is how often a client calls a script before it loads its function, so that a single command leaves no library behind.
	warmCalls = 10

	// keptLibraries is how many versions of one script a server may have, for releases that run side by side. Redis persists them.
	keptLibraries = 4

	loadTimeout      = 5 * time.Second
	pauseAfterOutage = 10 * time.Second
	pauseAfterDenial = 10 * time.Minute
)

// mayUseFunctions asks first, because each denied command adds an entry to the ACL LOG. It fails on a server that lacks a command.
// Libraries count towards maxmemory, so it also wants 16 MiB to spare: a load must not take the room that an eviction has just made.
const mayUseFunctions = `local may = redis.acl_check_cmd
local is_allowed = may and may('FCALL', 'f', '0') and may('FUNCTION', 'LIST') and may('FUNCTION', 'LOAD', 'f') and may('FUNCTION', 'DELETE', 'f')
if not (is_allowed and may('INFO')) then return 0 end
local memory = redis.call('INFO', 'memory')
local used, limit = tonumber(string.match(memory, 'used_memory:(%d+)')), tonumber(string.match(memory, 'maxmemory:(%d+)'))
return (limit == 0 or limit - used > 16 * 1024 * 1024) and 1 or 0`

// function is a hot script as a Redis Function, which is named by the script's digest. It is only an optimization: a call uses EVALSHA
// until a load in the background has succeeded, and whenever the server rejects FCALL before it runs.
type function struct {
	isLoaded  atomic.Bool
	isLoading atomic.Bool
	calls     atomic.Int64 // of the script, while the function was not loaded
	nextLoad  atomic.Int64 // in Unix nanoseconds
}

// setUpFunctions leaves them off behind a sharding proxy, which may load a library into only one of its servers.
func (cl *Client) setUpFunctions(ctx context.Context, use FunctionUse) error {
	isBehindProxy := cl.Clustered() && !cl.Redirects()
	if use == FunctionsNever || use == FunctionsWhenBusy && (isBehindProxy || cl.patch != nil) {
		return nil
	}
	cl.functions = map[string]*function{}
	for _, name := range scripts.Hot {
		cl.functions[name] = &function{}
		if use == FunctionsAtOnce {
			if err := cl.EachMaster(ctx, func(node redis.Cmdable) error { return cl.loadLibrary(ctx, node, name) }); err != nil {
				return err
			}
			cl.functions[name].isLoaded.Store(true)
		}
	}
	return nil
}

// callFunction calls a script as a function. If wasCalled is false, nothing has run.
func (cl *Client) callFunction(ctx context.Context, name, key string, args []any) (v any, wasCalled bool, err error) {
	f := cl.functions[name]
	if f == nil {
		return nil, false, nil
	}
	if !f.isLoaded.Load() {
		if f.calls.Add(1) > warmCalls {
			cl.startLoading(f, name, key)
		}
		return nil, false, nil
	}
	v, err = cl.eval(ctx, "fcall", cl.DigestOf(name), key, args)
	switch {
	case rejectedWith(err, "ERR Function not found"): // another node, a restart or FUNCTION FLUSH
		f.isLoaded.Store(false)
		cl.startLoading(f, name, key) // the next call may be for a node that has it
	case rejectedWith(err, "NOPERM", "ERR unknown command"):
		f.pause(pauseAfterDenial)
	case rejectedWith(err, "OOM", "READONLY", "MISCONF", "NOREPLICAS"): // a script may still read, and on a full Redis free memory
	default:
		return v, true, err
	}
	return nil, false, nil
}

// rejectedWith reports whether the server answered with one of these errors before the function began. An error from within names its line.
func rejectedWith(err error, prefixes ...string) bool {
	return err != nil && !strings.Contains(err.Error(), "user_function") &&
		slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(err.Error(), prefix) })
}

func (f *function) pause(d time.Duration) {
	f.nextLoad.Store(time.Now().Add(d).UnixNano())
	f.isLoaded.Store(false)
}

func (cl *Client) startLoading(f *function, name, key string) {
	if time.Now().UnixNano() >= f.nextLoad.Load() && f.isLoading.CompareAndSwap(false, true) {
		go cl.loadFunction(f, name, key)
	}
}

// loadFunction loads a script's library into the node of key.
func (cl *Client) loadFunction(f *function, name, key string) {
	defer f.isLoading.Store(false)
	ctx, cancel := context.WithTimeout(cl.life, loadTimeout)
	defer cancel()
	node, err := cl.NodeOf(ctx, key)
	var isAllowed bool
	if err == nil {
		isAllowed, err = node.Eval(ctx, mayUseFunctions, []string{key}).Bool()
	}
	if isAllowed {
		err = cl.loadLibrary(ctx, node, name)
	}
	switch {
	case isAllowed && err == nil:
		f.isLoaded.Store(true)
	case server.Infrastructure(err), server.IsFull(err):
		f.pause(pauseAfterOutage)
	default:
		f.pause(pauseAfterDenial)
	}
}

func (cl *Client) loadLibrary(ctx context.Context, node redis.Cmdable, name string) error {
	prefix, digest := "parley_"+name+"_", cl.DigestOf(name)
	library, err := libraryOf(name, prefix, digest)
	if err != nil {
		return err
	}
	if cl.patch != nil {
		library = cl.patch(prefix, library)
	}
	// The code is compared, because another release may have made a different library of the same script.
	versions, err := node.FunctionList(ctx, redis.FunctionListQuery{LibraryNamePattern: prefix + "*", WithCode: true}).Result()
	if err != nil || slices.ContainsFunc(versions, func(l redis.Library) bool { return l.Code == library }) {
		return err
	}
	if len(versions) >= keptLibraries {
		for _, version := range versions { // Redis does not say which are in use, and those are loaded again
			_ = node.FunctionDelete(ctx, version.Name).Err()
		}
	}
	return node.FunctionLoadReplace(ctx, library).Err() // another client may have loaded it meanwhile
}

// libraries has the source of each library by its script's digest. Linking one takes tens of milliseconds.
var libraries sync.Map

func libraryOf(name, prefix, digest string) (string, error) {
	if library, ok := libraries.Load(digest); ok {
		return library.(string), nil
	}
	library, err := scripts.Library(name, prefix+digest, digest)
	if err == nil {
		libraries.Store(digest, library)
	}
	return library, err
}
