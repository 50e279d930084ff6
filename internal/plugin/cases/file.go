package cases

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/config"
)

// File is a validated file of cases. Its top-level settings are defaults for every case.
type File struct {
	Setup `yaml:",inline"`
	Cases []Case `yaml:"cases"`

	doc  config.Document
	path string
	data []byte
}

// Setup is a handler's test environment.
type Setup struct {
	Queue        string            `yaml:"queue,omitempty"`        // source of the messages; defaults to DefaultQueue
	Clock        time.Time         `yaml:"clock,omitempty"`        // the starting time; defaults to DefaultClock
	Seed         int               `yaml:"seed,omitempty"`         // of the random numbers; 0 unless stated
	Config       map[string]string `yaml:"config,omitempty"`       // of the plugin; a case adds to what its file has
	Capabilities []string          `yaml:"capabilities,omitempty"` // of the plugin; defaults to those that its manifest requests
	Secrets      map[string]string `yaml:"secrets,omitempty"`      // test values of the plugin's secrets, by name
	Limits       config.Limits     `yaml:"limits,omitempty"`       // of the plugin, as in the configuration file
	Jobs         config.Switch     `yaml:"jobs,omitempty"`         // the queue is a job queue
	Instances    string            `yaml:"instances,omitempty"`    // of the plugin
	Args         []string          `yaml:"args,omitempty"`         // of the plugin
	Env          map[string]string `yaml:"env,omitempty"`          // of the plugin; a case adds to what its file has
}

// DefaultQueue is the queue of cases that name none.
const DefaultQueue = "queue"

// DefaultClock is the starting time of cases that set none.
var DefaultClock = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Case is a sequence of units of work with their expected results.
type Case struct {
	Name  string `yaml:"name"`
	Setup `yaml:",inline"`
	State State `yaml:"state,omitempty"` // initial state of the first step's conversation group

	StateBase64 map[string]Bytes     `yaml:"state_base64,omitempty"` // values that are not UTF-8
	Queues      map[string][]Message `yaml:"queues,omitempty"`       // what queue_peek finds; other queues do not exist for it
	Retained    []Message            `yaml:"retained,omitempty"`     // what dialog_retained finds, beside the messages of the unit
	Mocks       []Mock               `yaml:"mocks,omitempty"`        // of a workflow's steps and children
	Steps       []Step               `yaml:"steps"`
}

// Step is one unit of work: messages, or a conversation timer that fires. For a workflow it is one event, after which the workflow runs until
// it waits.
type Step struct {
	After    config.Duration   `yaml:"after,omitempty"`    // how far the clock advances before the step
	Messages []Message         `yaml:"messages,omitempty"` // all of one session or conversation group, or plain ones as batch_wait joins them
	Timer    string            `yaml:"timer,omitempty"`    // conversation whose timer fires now; the clock moves to when it is due
	Signal   *Signal           `yaml:"signal,omitempty"`   // for the workflow
	Reply    *Reply            `yaml:"reply,omitempty"`    // on a dialog of the workflow
	Cancel   config.Switch     `yaml:"cancel,omitempty"`   // cancels the workflow
	Refuse   map[string]string `yaml:"refuse,omitempty"`   // effects that the broker rejects: function, or function and name → error code
	HTTP     []Call            `yaml:"http,omitempty"`     // all calls that the handler makes, with their answers
	SQL      []Statement       `yaml:"sql,omitempty"`      // all statements that it runs, with their answers
	Want     *Want             `yaml:"want,omitempty"`     // nil: the step is expected to commit
}

// Want is a step's expected result. Fields that are not set are not compared, but a listed effect is compared in all
// its fields.
type Want struct {
	Outcome     string           `yaml:"outcome,omitempty"`     // Committed unless stated
	LastError   string           `yaml:"last_error,omitempty"`  // of a rollback: outcome reason and text
	RetryAfter  *config.Duration `yaml:"retry_after,omitempty"` // of a rollback: the pause that the handler asked for
	Reason      string           `yaml:"reason,omitempty"`      // of a dead letter
	Description string           `yaml:"description,omitempty"` // of a dead letter
	Effects     Effects          `yaml:"effects,omitempty"`     // all effects in order, except state changes
	State       State            `yaml:"state,omitempty"`       // the conversation group's whole state after the step
	StateBase64 map[string]Bytes `yaml:"state_base64,omitempty"`
	Progress    string           `yaml:"progress,omitempty"` // the last that a job reported
	Output      string           `yaml:"output,omitempty"`   // all that a job appended, also in attempts that failed
	Status      string           `yaml:"status,omitempty"`   // of a workflow, as are the next three
	WaitsFor    string           `yaml:"waits_for,omitempty"`
	Result      string           `yaml:"result,omitempty"`
	Timeline    []string         `yaml:"timeline,omitempty"`   // all entries so far: kind, name and status
	Logs        Logs             `yaml:"logs,omitempty"`       // all lines: the level, or stdout or stderr, and the text
	Attributes  Logs             `yaml:"attributes,omitempty"` // all that the handler set on the attempt's span, as key=value
	Spans       Logs             `yaml:"spans,omitempty"`      // all of the handler's own; see spanLines

	ResultBase64 Bytes `yaml:"result_base64,omitempty"` // in place of Result, for exactly these bytes
}

// The outcomes of a step, as `parley trace` names them.
const (
	Committed    = "committed"
	RolledBack   = "rolled_back"
	Postponed    = "postponed"
	DeadLettered = "dead_lettered"
	Released     = "released" // it never reached the handler
)

// State is the state of a conversation group. Nil means unspecified; empty means no state.
type State map[string]string

// IsZero makes the YAML encoder omit a nil state but write an empty one.
func (s State) IsZero() bool { return s == nil }

// Effects are a handler's staged effects. Nil means unspecified; empty means none.
type Effects []Effect

// IsZero makes the YAML encoder omit a nil list but write an empty one.
func (e Effects) IsZero() bool { return e == nil }

// Logs are a handler's log lines. Nil means unspecified; empty means none.
type Logs []string

// IsZero makes the YAML encoder omit a nil list but write an empty one.
func (l Logs) IsZero() bool { return l == nil }

// Load reads and checks a file of cases. Its error is an ErrInvalid that names the
// file, and the line where there is one.
func Load(path string) (*File, error) {
	data, err := config.ReadText(path, config.MaxFileBytes)
	if err != nil {
		return nil, broker.ErrInvalid.With("%s: the case file cannot be read: %v", path, err)
	}
	return Parse(path, data)
}

// Parse parses and validates data. path prefixes errors, and body files are relative to its folder.
func Parse(path string, data []byte) (*File, error) {
	f := &File{path: path, data: data}
	var err error
	if f.doc, err = config.Decode(path, data, f); err != nil {
		return nil, err
	}
	if err := f.check(); err != nil {
		return nil, err
	}
	return f, nil
}

// Path returns the file's path.
func (f *File) Path() string { return f.path }

// Text is the file as it was read.
func (f *File) Text() []byte { return f.data }

// Line is where a case of f begins.
func (f *File) Line(c *Case) int {
	return f.doc.Line("cases", slices.IndexFunc(f.Cases, func(o Case) bool { return o.Name == c.Name }))
}

// setup returns c's Setup with the file's defaults applied.
func (f *File) setup(c *Case) Setup {
	s := c.Setup
	s.Queue = cmp.Or(s.Queue, f.Queue, DefaultQueue)
	s.Clock = cmp.Or(s.Clock, f.Clock, DefaultClock)
	s.Seed = cmp.Or(s.Seed, f.Seed)
	s.Instances = cmp.Or(s.Instances, f.Instances)
	s.Jobs = s.Jobs || f.Jobs
	s.Limits = cmp.Or(s.Limits, f.Limits)
	if s.Capabilities == nil {
		s.Capabilities = f.Capabilities
	}
	if s.Args == nil {
		s.Args = f.Args
	}
	s.Env = joined(f.Env, c.Env)
	s.Config, s.Secrets = joined(f.Config, c.Config), joined(f.Secrets, c.Secrets)
	return s
}

// joined merges two maps; own wins on a conflict.
func joined(all, own map[string]string) map[string]string {
	both := make(map[string]string)
	maps.Copy(both, all)
	maps.Copy(both, own)
	return both
}

// beside resolves a path relative to the file's folder.
func (f *File) beside(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(f.path), path)
}
