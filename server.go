package parley

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"go.opentelemetry.io/otel/log"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/runner/postgres"
	"parley/internal/server"
	"parley/internal/text/optionnames"
	"parley/tracing"
)

// ServerOptions configures NewServer. Every field is optional.
type ServerOptions struct {
	// ConfigFile is a file as for parley serve: queues, topics, services, schedules, WebAssembly plugins and host settings. The client decides which
	// Redis is used, so host.redis and its credentials are ignored.
	ConfigFile string
	// Config is the text of such a file, in place of ConfigFile. Its paths are relative to the working directory.
	Config string
	// Environment selects one of the config's environments, as --env does. PARLEY_ENV is not read.
	Environment string
	// NoApply leaves all definitions as they are, and creates no queue.
	NoApply bool
	// FreshDatabases is for tests. In place of each database of the config, the server creates an empty one with Parley's schema, and drops it
	// when it stops. Server.DatabaseURL names it.
	FreshDatabases bool
	// Name identifies the host to operators. It gets a random suffix if a live host has it. Defaults to HOSTNAME-RANDOM:PID.
	Name string
	// Logger defaults to slog.Default().
	Logger *slog.Logger

	// The program's OpenTelemetry providers. A signal without one is exported as the config file and the OTEL_ variables say, and by default not at all.
	TracerProvider trace.TracerProvider
	MeterProvider  metric.MeterProvider
	LoggerProvider log.LoggerProvider
}

// Server is a host inside this process. Register handlers, then call Run, or Start and Shutdown. It runs once, and is safe for concurrent use.
type Server struct {
	client  *Client
	opt     ServerOptions
	fixture *postgres.Fixture // nil without FreshDatabases
	done    chan struct{}     // closed when a started server has stopped
	err     error             // why; valid once done is closed

	mu       sync.Mutex // guards the fields below
	handlers []server.Handler
	stop     context.CancelFunc // nil before Start
	running  *server.Server     // nil until Start has succeeded
}

// Errors of a Server that is used out of order.
var (
	ErrServerStarted    = errors.New("parley: the server was started before; a server runs once")
	ErrServerNotStarted = errors.New("parley: the server has not been started")
)

// NewServer returns a server that uses c. Close c after the server has stopped.
func NewServer(c *Client, opt ServerOptions) *Server {
	s := &Server{client: c, opt: opt, done: make(chan struct{})}
	if opt.FreshDatabases {
		s.fixture = postgres.NewFixture(postgres.OwnDatabase, cmp.Or(opt.Logger, slog.Default()).Warn)
	}
	return s
}

// HandlerOption configures one handler.
type HandlerOption func(*handler)

type handler server.Handler

// Concurrency sets how many attempts may run at once on all hosts together, like a plugin's max_queue_readers. The default is 4.
func Concurrency(n int) HandlerOption { return func(h *handler) { h.Concurrency = n } }

// Timeout sets when the context of an attempt ends. The default is 30 s.
func Timeout(d time.Duration) HandlerOption { return func(h *handler) { h.Timeout = d } }

// MaxPostponement sets how long a message may be postponed before it is dead-lettered. The default is 24 h.
func MaxPostponement(d time.Duration) HandlerOption {
	return func(h *handler) { h.MaxPostponement = d }
}

// Top sets how many messages one attempt may have, like a plugin's top. The default is 1. Without [BatchWait], only messages of one session or
// conversation group are joined.
func Top(n int) HandlerOption { return func(h *handler) { h.Top = n } }

// BatchWait joins up to [Top] unrelated plain messages into one attempt, like a plugin's batch_wait. None waits longer than d for others, and 0 takes
// what is there. See [BatchFunc] and [native.Message.Retry].
func BatchWait(d time.Duration) HandlerOption { return func(h *handler) { h.BatchWait = &d } }

// Name sets the name under which logs, spans and parley monitor show the handler. The default is its queue.
func Name(name string) HandlerOption { return func(h *handler) { h.Name = name } }

// Database runs each attempt in a transaction of that database of the config file, which commits together with the message. The handler gets it
// from Message.Tx.
func Database(name string) HandlerOption { return func(h *handler) { h.Database = name } }

// Handle registers the handler of a queue, a subscription or a dead-letter queue. A queue that is not defined is created with default settings.
// Start reports an invalid handler. Handle panics if it is called after Start.
func (s *Server) Handle(queue string, h Handler, options ...HandlerOption) {
	added := handler{Queue: queue, Handler: h}
	for _, option := range options {
		option(&added)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop != nil {
		panic("parley: Handle was called after Start; register all handlers first")
	}
	s.handlers = append(s.handlers, server.Handler(added))
}

// HandleFunc is Handle for a function.
func (s *Server) HandleFunc(queue string, f HandlerFunc, options ...HandlerOption) {
	s.Handle(queue, f, options...)
}

// Run starts the server and handles messages until ctx ends or Shutdown is called. It returns nil after a graceful shutdown.
func (s *Server) Run(ctx context.Context) error {
	if err := s.Start(ctx); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, s.stop)()
	<-s.done
	return s.err
}

// Start loads the plugins, applies the definitions, and handles messages in the background until Shutdown. When it returns, the queues exist and
// operators see the host. ctx bounds only the start-up.
func (s *Server) Start(ctx context.Context) error {
	life, handlers, err := s.begin(ctx)
	if err != nil {
		return err
	}
	startup, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(life, cancel)()
	running, err := s.open(startup, handlers)
	if err != nil {
		s.finish(err)
		return err
	}
	s.mu.Lock()
	s.running = running
	s.mu.Unlock()
	go func() { s.finish(running.Run(life)) }()
	return nil
}

// begin marks s as started, and returns the context that Shutdown ends.
func (s *Server) begin(ctx context.Context) (life context.Context, handlers []server.Handler, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop != nil {
		return nil, nil, ErrServerStarted
	}
	life, s.stop = context.WithCancel(context.WithoutCancel(ctx))
	return life, s.handlers, nil
}

func (s *Server) finish(err error) {
	if s.fixture != nil {
		s.fixture.Close()
	}
	s.err = err
	s.stop()
	close(s.done)
}

func (s *Server) open(ctx context.Context, handlers []server.Handler) (*server.Server, error) {
	if s.client == nil {
		return nil, broker.ErrInvalid.With("NewServer needs a client from Open or OpenEmbedded, got nil")
	}
	f, err := s.loadConfig()
	if err != nil {
		return nil, err
	}
	if namespace := s.client.Namespace(); f != nil && f.Namespace != "" && f.Namespace != namespace {
		return nil, f.Refuse(broker.ErrInvalid.With("the config is for namespace %s, but the client uses %s: set Options.Namespace", f.Namespace, namespace), "namespace")
	}
	if s.opt.FreshDatabases && (f == nil || len(f.Databases) == 0) {
		return nil, broker.ErrInvalid.With("FreshDatabases is set, but the config has no databases")
	}
	var readConfig func() (*config.File, error)
	if s.opt.ConfigFile != "" {
		readConfig = s.loadConfig
	}
	return server.Open(ctx, server.Options{
		Client: s.client, Config: f, ReadConfig: readConfig, Handlers: handlers, NoApply: s.opt.NoApply, Name: s.opt.Name, Logger: s.opt.Logger,
		DatabaseFixture: s.fixture,
		Telemetry:       tracing.PipelineOptions{TracerProvider: s.opt.TracerProvider, MeterProvider: s.opt.MeterProvider, LoggerProvider: s.opt.LoggerProvider},
	})
}

// loadConfig returns nil if there is none.
func (s *Server) loadConfig() (*config.File, error) {
	switch {
	case s.opt.Config != "" && s.opt.ConfigFile != "":
		return nil, broker.ErrInvalid.With("ServerOptions has both Config and ConfigFile: set one of them")
	case s.opt.Config != "":
		return config.Environment(s.opt.Environment).Parse("ServerOptions.Config", []byte(s.opt.Config))
	case s.opt.ConfigFile != "":
		return config.Environment(s.opt.Environment).Load(s.opt.ConfigFile)
	case s.opt.Environment != "":
		return nil, broker.ErrInvalid.With("ServerOptions has an Environment, but neither Config nor ConfigFile: set one of them")
	}
	return nil, nil
}

// Shutdown stops receiving, lets running attempts finish within host.drain (30 s by default), and returns the result of the run. If ctx ends first, it
// returns that error and the shutdown continues.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	stop := s.stop
	s.mu.Unlock()
	if stop == nil {
		return ErrServerNotStarted
	}
	stop()
	select {
	case <-s.done:
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Done is closed when the server has stopped, which it also does by itself if Redis revokes its permissions. Shutdown then returns the reason.
func (s *Server) Done() <-chan struct{} { return s.done }

// Reload applies changes to ServerOptions.ConfigFile, reads secrets, trusted keys and Redis certificates again and closes the circuit breakers, as
// parley serve does on SIGHUP.
func (s *Server) Reload(ctx context.Context) error {
	running := s.started()
	if running == nil {
		return ErrServerNotStarted
	}
	return optionnames.Reword(running.Reload(ctx))
}

// Client returns the server's client. After Start, its sends are traced as children of the span in their context, and its
// deliveries are attempts with spans and metrics.
func (s *Server) Client() *Client {
	if running := s.started(); running != nil {
		return running.Client()
	}
	return s.client
}

// DatabaseURL returns the URL of the database that ServerOptions.FreshDatabases has made for that name, once Start has returned. Otherwise it is "".
func (s *Server) DatabaseURL(name string) string {
	if s.fixture == nil {
		return ""
	}
	return s.fixture.URLs()[name]
}

func (s *Server) started() *server.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running
}
