package conn

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// Clock is a server together with estimates of its nodes' clocks.
type Clock struct {
	*server.Server
	override func() int64 // gives the time in place of the server; tests only
	nodes    serverClock
	jumping  sync.RWMutex // read-locked while a server is asked, so that no reading from before a jump is stored after it
}

// Client calls the scripts on a server.
type Client struct {
	// MakeRoom frees memory on the node of a key, after it has rejected a call so many times, and reports whether to try again.
	// It is set before the first call, and may be nil.
	MakeRoom func(ctx context.Context, key string, rejections int) bool
	// RepairNode is called when a script has found no queue at key, and reports whether to call the script again. It is set and may be nil like MakeRoom.
	RepairNode func(ctx context.Context, key string) (bool, error)

	*Clock
	patch     func(name, source string) string // may change a script before it is loaded; tests only
	build     string
	boot      string
	producer  string
	scripts   map[string]func() script // each is linked when first used
	functions map[string]*function     // of the hot scripts
	callN     atomic.Int64
	replicas  *server.Replicas
	life      context.Context
	end       context.CancelFunc

	limitsArguments atomic.Pointer[bool] // nil until a call needs to know
}

// Options are details of a Client. The zero value of each field is its default.
type Options struct {
	Build string                           // which build of Parley this is; defaults to "(devel)"
	Now   func() int64                     // the time in ms in place of the server's; 0 is the server's. Tests only
	Patch func(name, source string) string // may change the text of a script before it is loaded. Tests only

	Functions FunctionUse
}

// Open connects to a server. name is the client's display name.
func Open(ctx context.Context, s *server.Server, name string, opt Options) (*Client, error) {
	c := &Client{Clock: &Clock{Server: s, override: opt.Now}, patch: opt.Patch, build: cmp.Or(opt.Build, "(devel)"), producer: server.RandomName()}
	if err := s.Connect(ctx); err != nil {
		return nil, err
	}
	c.linkScripts()
	if err := c.setUpFunctions(ctx, opt.Functions); err != nil {
		return nil, err
	}
	c.boot = record.ProcessName(server.CleanName(name), server.RandomName())
	c.life, c.end = context.WithCancel(context.Background())
	c.replicas = s.WatchReplicas(ctx, c.life, c.reportLostReplicas)
	return c, nil
}

// Incarnation returns this client's unique name, which is never reused. Its readers' names begin with it.
func (cl *Client) Incarnation() string { return cl.boot }

// Producer is the name under which the server counts what this client sends.
func (cl *Client) Producer() string { return cl.producer }

// Build names the build of Parley that this client belongs to.
func (cl *Client) Build() string { return cl.build }

// Life ends when the client is closed.
func (cl *Client) Life() context.Context { return cl.life }
