package server

import (
	"cmp"
	"log/slog"
	"os"
	"time"

	"parley/client"
	"parley/host"
	"parley/internal/config"
	"parley/internal/plugin/registry"
	"parley/internal/runner/native"
	"parley/internal/runner/postgres"
	"parley/internal/runner/redact"
	"parley/tracing"
)

// Options configures Open. Every field is optional.
type Options struct {
	// Config has the definitions, the plugins and the host's settings. Its host.redis keys are not used: see Client and Redis.
	Config *config.File
	// ReadConfig reads the config file again, for Reload. With nil, Config stays in force.
	ReadConfig func() (*config.File, error)
	// Watch reloads when the config file changes, or a file that it names. It needs ReadConfig.
	Watch bool
	// Handlers are native Go handlers. Their queues are created with default settings if they are not defined.
	Handlers []Handler
	// Runners are any other runners. The caller closes them.
	Runners []host.PluginConfig
	// NoApply only runs the plugins; no entity is created, updated or restored.
	NoApply bool

	// Client is the connection to use. The caller closes it. With nil, the server connects with Redis.
	Client *client.Client
	// Redis configures the server's own connection. Its Name and Logger are replaced with the server's.
	Redis client.Options
	// RefreshRedis returns current credentials, for Reload and after Redis has rejected the old ones. The host then
	// calls it every second, and stops after five minutes.
	RefreshRedis func() (client.Options, error)
	// Registries pulls oci:// sources.
	Registries registry.Client

	// Name identifies the host to operators. It gets a random suffix if a live host has it. Defaults to ProcessName, with a number from the second server on.
	Name string
	// Description names the namespace and the Redis server in the first log line.
	Description string
	// Logger defaults to slog.Default().
	Logger *slog.Logger
	// PluginLogger gets what WebAssembly plugins log. Defaults to Logger.
	PluginLogger *slog.Logger
	// Redactor learns the passwords and secrets that the server reads. Pass one to redact other output with it too.
	Redactor *redact.Redactor
	// Getenv reads env: secrets and the OTEL_ variables. Defaults to os.Getenv.
	Getenv func(string) string
	// Telemetry can set providers, an exporter and sampling. The server fills in what comes from Config and the connection.
	Telemetry tracing.PipelineOptions
	// Profiles serves /debug/pprof/ on host.http to local clients.
	Profiles bool

	// KeepAllAttempts stores the spans of every attempt for the console, and not only those of failed, slow and sampled ones. It is for development.
	KeepAllAttempts bool
	// Observer sees every attempt in place of telemetry, which is then off.
	Observer host.Observer
	// ManualModules leaves the plugins of Config that have a source to the caller, who passes a placeholder for each in Runners and replaces it with the result of
	// Server.CheckModule.
	ManualModules bool
	// NoHeartbeat hides the host from operators and from the in-use guards.
	NoHeartbeat bool
	// DatabaseFixture prepares the databases of Config for development or a test. The caller closes it after the server.
	DatabaseFixture *postgres.Fixture
}

// Handler puts a native Go handler on a queue.
type Handler struct {
	Queue           string // a queue, a subscription, or the dead-letter queue of one
	Handler         native.Handler
	Name            string        // shown where a plugin's name is; default Queue
	Concurrency     int           // attempts at once on all hosts together (max_queue_readers); default 4
	Timeout         time.Duration // of one attempt; default 30 s
	MaxPostponement time.Duration // default 24 h
	Database        string        // the name of one of Config.Databases, for Message.Tx; "": none

	Top       int            // the most messages of one attempt; default 1
	BatchWait *time.Duration // as a plugin's batch_wait; nil: plain messages come one at a time
}

func (h *Handler) name() string { return cmp.Or(h.Name, h.Queue) }

func (o Options) withDefaults() Options {
	if o.Name == "" {
		o.Name = defaultName()
	}
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	if o.Client != nil {
		o.Redis = o.Client.Options()
	}
	o.Config, o.Redactor, o.Logger = cmp.Or(o.Config, &config.File{}), cmp.Or(o.Redactor, &redact.Redactor{}), cmp.Or(o.Logger, slog.Default())
	o.Redis.URL = cmp.Or(o.Redis.URL, client.DefaultURL)
	o.Redactor.AddURL(o.Redis.URL)
	o.Redactor.Add(o.Redis.Credentials.Password)
	return o
}
