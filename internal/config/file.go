package config

import "go.yaml.in/yaml/v3"

// File is one configuration file, checked. A nil pointer stands for a key that
// is not stated.
type File struct {
	Namespace    string         `yaml:"namespace" ifempty:"the flag or the default selects one"` // "": not stated
	Name         string         `yaml:"name" ifempty:"the file is known by its path"`            // "": the file is known by its path
	Revision     *int           `yaml:"revision" ifblank:"older revisions are not told apart"`   // none when nil
	Host         Host           `yaml:"host"`
	MessageTypes []MessageType  `yaml:"message_types"`
	Contracts    []Contract     `yaml:"contracts"`
	Queues       []Queue        `yaml:"queues"`
	Services     []Service      `yaml:"services"`
	Priorities   []Priority     `yaml:"priorities"`
	Topics       []Topic        `yaml:"topics"`
	Plugins      []Plugin       `yaml:"plugins"`
	Notify       []Notification `yaml:"event_notifications"`
	Schedules    []Schedule     `yaml:"schedules"`

	StorageFormat *int `yaml:"storage_format"` // accepted, and has no effect

	Webhooks  []Webhook  `yaml:"webhooks"`
	Databases []Database `yaml:"databases"`

	PluginTemplates []PluginTemplate `yaml:"plugin_templates"`

	Environment  string   // the one whose overrides these fields have; "": none
	Environments []string // the names of all

	Document
	whole  *yaml.Node // the document before an environment was selected
	dir    string     // relative paths start here
	remote bool       // it came from another machine; see ParseEntities

	remoteDeliverySizes map[string]int // see dropHostKeys

	remoteWarnings []string // see dropHostKeys
	slips          []string // see warnOfSlip
}

// Host holds the settings of the process, as opposed to the namespace.
type Host struct {
	Redis     string    `yaml:"redis" ifempty:"the flag or the default selects one"` // "": not stated
	HTTP      string    `yaml:"http"`                                                // address of the probes; "": none
	Telemetry Telemetry `yaml:"telemetry"`
	Drain     *Duration `yaml:"drain"` // the host's default when nil
	Lease     *Duration `yaml:"lease"` // the broker's default when nil
	Cache     string    `yaml:"cache"` // folder of compiled plugins; "": the user's cache folder

	CacheSize    *Size    `yaml:"cache_size"`    // 8 GiB when nil
	TrustCache   Switch   `yaml:"trust_cache"`   // use the cache folder whatever its owner and mode
	MemoryBudget *Size    `yaml:"memory_budget"` // when nil, the cgroup's limit, or else a share of the machine
	LogStorage   *Size    `yaml:"log_storage"`   // of each plugin; 8 MiB when nil
	Outbound     Outbound `yaml:"outbound"`
	API          API      `yaml:"api"`
	Console      Console  `yaml:"console"`

	CompileMemory *Size     `yaml:"compile_memory"` // 4 GiB when nil
	CompileTime   *Duration `yaml:"compile_time"`   // CPU time; 10 minutes when nil

	RequireSignature Switch   `yaml:"require_signature" ifblank:"unsigned plugins run"` // run only modules that a trusted key has signed
	TrustedKeys      []string `yaml:"trusted_keys"`                                     // files with public keys, relative to the YAML file

	// Redis connection settings besides the address; "": not set. File names are relative to the YAML file.
	RedisCA                   string `yaml:"redis_ca" ifblank:"the system's CAs are trusted"`
	RedisCert                 string `yaml:"redis_cert"`
	RedisKey                  string `yaml:"redis_key"`
	RedisServerName           string `yaml:"redis_server_name"`
	RedisPasswordFile         string `yaml:"redis_password_file"`
	RedisSentinelUser         string `yaml:"redis_sentinel_user"`
	RedisSentinelPasswordFile string `yaml:"redis_sentinel_password_file"`
}

// Telemetry names the exporters; "" switches one off.
type Telemetry struct {
	OTLP       string `yaml:"otlp"`
	Prometheus string `yaml:"prometheus"`
	Attempts   string `yaml:"attempts"` // link (the default) or child
	Spans      string `yaml:"spans"`    // compact (the default) or full
}

// MessageType is one entry of message_types.
type MessageType struct {
	Name       string   `yaml:"name"`
	Validation string   `yaml:"validation" ifblank:"bodies are not validated"` // "": none
	Schemas    []string `yaml:"schemas"`                                       // files, relative to the YAML file
}

// Contract is one entry of contracts.
type Contract struct {
	Name     string            `yaml:"name"`
	Messages map[string]string `yaml:"messages"` // type name to initiator, target or any
}

// Queue is one entry of queues.
type Queue struct {
	Name           string    `yaml:"name"`
	Retention      *Switch   `yaml:"retention" ifblank:"nothing is retained"`
	Archive        *Switch   `yaml:"archive" ifblank:"nothing is archived"`
	Poison         Poison    `yaml:"poison_message_handling"`
	MaxDelivery    *int      `yaml:"max_delivery_count"`
	Retry          Retry     `yaml:"retry"`
	LockDuration   *Duration `yaml:"lock_duration"`
	MaxMessageSize *Size     `yaml:"max_message_size"`
	DefaultTTL     *Duration `yaml:"default_message_time_to_live" ifblank:"messages never expire"`
	DeadLetterTTL  *Switch   `yaml:"dead_lettering_on_message_expiration" ifblank:"expired messages are dropped"`
	ExpireSessions *Switch   `yaml:"expire_whole_sessions"`
	OnDeadLetter   string    `yaml:"on_dead_letter" ifblank:"a session or dialog waits behind its dead letter"`
	AutoEnd        *Switch   `yaml:"auto_end"`
	Durable        *Replicas `yaml:"durable" ifblank:"commits wait for no replica"`
	PriorityAging  *Duration `yaml:"priority_aging"`
	MaxSize        *Size     `yaml:"max_size" ifblank:"it sets no limit"`
	OnFullTarget   string    `yaml:"on_full_target" ifblank:"the default applies to a full target"`
	MaxStateSize   *Size     `yaml:"max_state_size" ifblank:"it sets no limit"`
	Status         string    `yaml:"status" ifblank:"the queue is not disabled"`

	KeepDead         *Duration `yaml:"dead_letter_retention" ifblank:"dead letters are kept forever"`
	ExpectedDuration *Duration `yaml:"expected_duration"`
	ArchiveRetention *Duration `yaml:"archive_retention"`
	ArchiveDatabase  string    `yaml:"archive_database" ifblank:"the archive is not copied"`
	ValidateMessages *Switch   `yaml:"validate_messages" ifblank:"messages are not validated"`
	RequiresSession  *Switch   `yaml:"requires_session" ifblank:"messages need no session"`
	DetectDuplicates *Switch   `yaml:"requires_duplicate_detection" ifblank:"duplicates are accepted"`
	DuplicateWindow  *Duration `yaml:"duplicate_detection_history_time_window"`
	ForwardDeadTo    string    `yaml:"forward_dead_letters_to" ifblank:"dead letters stay here"`
	ForwardTo        string    `yaml:"forward_to" ifblank:"messages stay here"`

	RateLimit   RateLimit `yaml:"rate_limit" ifblank:"there is no limit"`
	Fairness    Fairness  `yaml:"fairness" ifblank:"tenants do not take turns"`
	Compression string    `yaml:"compression"` // none (the default) or zstd
	Jobs        *Jobs     `yaml:"jobs"`        // nil: the queue has none
}

// Poison is the poison_message_handling of a queue.
type Poison struct {
	Status    *Switch `yaml:"status" ifblank:"the default applies"`
	Rollbacks *int    `yaml:"rollbacks"`
	Scope     string  `yaml:"scope"`
}

// Retry is the retry of a queue.
type Retry struct {
	Initial    *Duration `yaml:"initial"`
	Max        *Duration `yaml:"max"`
	Multiplier *float64  `yaml:"multiplier"`
	Jitter     *float64  `yaml:"jitter"`
}

// Service is one entry of services.
type Service struct {
	Name      string   `yaml:"name"`
	Queue     string   `yaml:"queue"`
	Contracts []string `yaml:"contracts"`
}

// Priority is one entry of priorities; a criterion that is not stated matches
// anything.
type Priority struct {
	Name     string `yaml:"name"`
	Contract string `yaml:"contract" ifblank:"the rule matches any"`
	Local    string `yaml:"local_service" ifblank:"the rule matches any"`
	Remote   string `yaml:"remote_service" ifblank:"the rule matches any"`
	Level    int    `yaml:"level"`
}

// Topic is one entry of topics.
type Topic struct {
	Name             string         `yaml:"name"`
	MaxMessageSize   *Size          `yaml:"max_message_size"`
	MaxSize          *Size          `yaml:"max_size" ifblank:"it sets no limit"`
	DefaultTTL       *Duration      `yaml:"default_message_time_to_live" ifblank:"messages never expire"`
	Durable          *Replicas      `yaml:"durable" ifblank:"commits wait for no replica"`
	DetectDuplicates *Switch        `yaml:"requires_duplicate_detection" ifblank:"duplicates are accepted"`
	DuplicateWindow  *Duration      `yaml:"duplicate_detection_history_time_window"`
	ValidateMessages *Switch        `yaml:"validate_messages" ifblank:"messages are not validated"`
	Compression      string         `yaml:"compression"`                                      // none (the default) or zstd
	FilterDialect    string         `yaml:"filter_dialect"`                                   // parley (the default) or azure
	Unrouted         string         `yaml:"unrouted" ifblank:"unrouted messages are dropped"` // the catch-all subscription; "": none
	Subscriptions    []Subscription `yaml:"subscriptions"`
}

// Subscription is one subscription of a topic. It has the settings of a queue
// too.
type Subscription struct {
	Queue
	Rules        []Rule  `yaml:"rules" ifblank:"it gets every message"` // nil: every message; empty: none
	FilterErrors *Switch `yaml:"dead_lettering_on_filter_errors"`
}

// Rule is one rule of a subscription.
type Rule struct {
	Name        string               `yaml:"name"`
	SQL         string               `yaml:"sql"`
	Correlation map[string]Value     `yaml:"correlation"`
	Action      string               `yaml:"action"`
	Parameters  map[string]Parameter `yaml:"parameters"`
}

// Plugin is one entry of plugins.
type Plugin struct {
	Name           string            `yaml:"name"`
	Source         string            `yaml:"source" ifblank:"only a deployed version runs"` // a folder, a .wasm file, or an artifact in a registry; "": only what is deployed
	Queue          string            `yaml:"queue"`
	MaxReaders     *int              `yaml:"max_queue_readers" ifblank:"the default number of workers runs"` // the host's default when nil
	Top            *int              `yaml:"top"`                                                            // the host's default when nil
	BatchWait      *Duration         `yaml:"batch_wait" ifblank:"plain messages come one at a time"`         // nil: they are not joined
	Instances      string            `yaml:"instances"`                                                      // pooled (the default), warm or per_attempt
	MaxInvocations *int              `yaml:"max_invocations"`                                                // no limit when nil
	Limits         Limits            `yaml:"limits" ifblank:"the defaults apply"`
	Config         map[string]string `yaml:"config"`                                                      // what the plugin reads as its configuration
	Capabilities   []string          `yaml:"capabilities" ifblank:"the plugin is not confined to a list"` // what it may do; see guest.Capability
	Secrets        map[string]Secret `yaml:"secrets"`                                                     // where to find each secret that it reads
	Confined       bool              // limited to Capabilities; false if that key is absent, and then its manifest decides
	Template       string            // the name of the template that ForPlugin has made it of, or ""

	Push                *Push     `yaml:"push"`                 // in place of Source; nil: it runs a module
	OnUnavailable       string    `yaml:"on_unavailable"`       // postpone (the default) or fail
	MaxPostponement     *Duration `yaml:"max_postponement"`     // the broker's default when nil
	MaxUnanswered       *int      `yaml:"max_unanswered"`       // no limit when nil
	UnavailableStatuses []int     `yaml:"unavailable_statuses"` // besides the usual ones

	Args []string          `yaml:"args"` // command-line arguments, after the program name
	Env  map[string]string `yaml:"env"`  // environment variables, besides the secrets

	ServiceName string `yaml:"service_name"` // OpenTelemetry's service.name for its spans and log records; "": the host's
	TracePaths  Switch `yaml:"trace_paths"`  // the spans of its HTTP calls have their URL's path
}

// Limits are the limits of a plugin; nil or 0 is the default of package guest.
type Limits struct {
	Memory      *Size     `yaml:"memory,omitempty" json:"memory,omitempty"`
	Time        *Duration `yaml:"time,omitempty" json:"time,omitempty"`
	Fuel        *int      `yaml:"fuel,omitempty" json:"fuel,omitempty" ifblank:"there is no limit"`
	Output      *Size     `yaml:"output,omitempty" json:"output,omitempty"`
	Reply       *Size     `yaml:"reply,omitempty" json:"reply,omitempty"`
	Effects     *int      `yaml:"effects,omitempty" json:"effects,omitempty"`
	EffectBytes *Size     `yaml:"effect_bytes,omitempty" json:"effect_bytes,omitempty"`
	HostCalls   *int      `yaml:"host_calls,omitempty" json:"host_calls,omitempty"`

	HTTPCalls    *int      `yaml:"http_calls,omitempty" json:"http_calls,omitempty"`
	HTTPOpen     *int      `yaml:"http_open,omitempty" json:"http_open,omitempty"`
	HTTPRequest  *Size     `yaml:"http_request,omitempty" json:"http_request,omitempty"`
	HTTPResponse *Size     `yaml:"http_response,omitempty" json:"http_response,omitempty"`
	HTTPTime     *Duration `yaml:"http_time,omitempty" json:"http_time,omitempty"`

	TmpBytes *Size `yaml:"tmp_bytes,omitempty" json:"tmp_bytes,omitempty"`
	TmpFiles *int  `yaml:"tmp_files,omitempty" json:"tmp_files,omitempty"`
}

// Notification is one entry of event_notifications.
type Notification struct {
	Event string `yaml:"event"`
	Queue string `yaml:"queue"`
	To    string `yaml:"to"`
}

// Schedule is one entry of schedules.
type Schedule struct {
	Name string `yaml:"name"`
	Cron string `yaml:"cron"`
	Zone string `yaml:"time_zone" ifempty:"it runs by UTC"`
	To   string `yaml:"to"`
	Type string `yaml:"type"`

	Queue string `yaml:"queue"` // in place of To
	Body  string `yaml:"body"`

	Overlap string `yaml:"overlap" ifblank:"runs may overlap"`
}
