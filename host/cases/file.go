package cases

import (
	"maps"
	"path/filepath"
	"slices"
	"time"

	"parley/broker"
	"parley/host/config"
)

// File is one file of cases, checked. What it states beside them counts for each
// case that does not state it itself.
type File struct {
	Setup `yaml:",inline"`
	Cases []Case `yaml:"cases"`

	doc  config.Document
	path string
	data []byte
}

// Setup is what surrounds a handler.
type Setup struct {
	Queue        string            `yaml:"queue,omitempty"`        // that the messages come from; DefaultQueue unless stated
	Clock        time.Time         `yaml:"clock,omitempty"`        // what time it is first; DefaultClock unless stated
	Seed         int               `yaml:"seed,omitempty"`         // of the random numbers; 0 unless stated
	Config       map[string]string `yaml:"config,omitempty"`       // of the plugin; a case adds to what its file has
	Capabilities []string          `yaml:"capabilities,omitempty"` // of the plugin; those that it asks for unless stated
	Secrets      map[string]string `yaml:"secrets,omitempty"`      // that the plugin reads, by name: made up for the case
	Limits       config.Limits     `yaml:"limits,omitempty"`       // of the plugin, as in the configuration file
	Jobs         config.Switch     `yaml:"jobs,omitempty"`         // the queue is a job queue
	Args         []string          `yaml:"args,omitempty"`         // of the plugin
	Env          map[string]string `yaml:"env,omitempty"`          // of the plugin; a case adds to what its file has
}

// DefaultQueue is the queue of cases that name none.
const DefaultQueue = "queue"

// DefaultClock is the time at which cases begin that state none.
var DefaultClock = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Case is several units of work one after the other, with what they leave behind.
type Case struct {
	Name  string `yaml:"name"`
	Setup `yaml:",inline"`
	State State `yaml:"state,omitempty"` // of the first step's conversation group, before it

	StateBase64 map[string]Bytes     `yaml:"state_base64,omitempty"` // values that are no UTF-8
	Queues      map[string][]Message `yaml:"queues,omitempty"`       // what queue_peek finds; another queue does not exist for it
	Retained    []Message            `yaml:"retained,omitempty"`     // what dialog_retained finds, beside the messages of the unit
	Mocks       []Mock               `yaml:"mocks,omitempty"`        // of a workflow's steps and children
	Steps       []Step               `yaml:"steps"`
}

// Step is one unit of work: messages, or a conversation timer that fires. For a workflow it is one event, after which that runs until it waits.
type Step struct {
	After    config.Duration   `yaml:"after,omitempty"`    // how far the clock moves before
	Messages []Message         `yaml:"messages,omitempty"` // all of one session or conversation group, or one plain message
	Timer    string            `yaml:"timer,omitempty"`    // conversation whose timer fires now; the clock moves to when it is due
	Signal   *Signal           `yaml:"signal,omitempty"`   // for the workflow
	Cancel   config.Switch     `yaml:"cancel,omitempty"`   // the workflow
	Refuse   map[string]string `yaml:"refuse,omitempty"`   // what the broker refuses: function, or function and name, to error code
	HTTP     []Call            `yaml:"http,omitempty"`     // all calls that the handler makes, with their answers
	SQL      []Statement       `yaml:"sql,omitempty"`      // all statements that it runs, with their answers
	Want     *Want             `yaml:"want,omitempty"`     // nil: it commits
}

// Want is how a step must end. What it does not state is not compared; but an
// effect that it lists is compared in all its fields.
type Want struct {
	Outcome     string           `yaml:"outcome,omitempty"`     // Committed unless stated
	LastError   string           `yaml:"last_error,omitempty"`  // of a rollback: outcome reason and text
	RetryAfter  *config.Duration `yaml:"retry_after,omitempty"` // of a rollback: the pause that the handler asked for
	Reason      string           `yaml:"reason,omitempty"`      // of a dead letter
	Description string           `yaml:"description,omitempty"` // of a dead letter
	Effects     Effects          `yaml:"effects,omitempty"`     // all, in order, but changes of the state
	State       State            `yaml:"state,omitempty"`       // all of the conversation group's, after the step
	StateBase64 map[string]Bytes `yaml:"state_base64,omitempty"`
	Progress    string           `yaml:"progress,omitempty"` // the last that a job reported
	Output      string           `yaml:"output,omitempty"`   // all that a job appended, also in attempts that failed
	Status      string           `yaml:"status,omitempty"`   // of a workflow, as are the next three
	WaitsFor    string           `yaml:"waits_for,omitempty"`
	Result      string           `yaml:"result,omitempty"`
	Timeline    []string         `yaml:"timeline,omitempty"` // all entries so far: kind, name and status
	Logs        Logs             `yaml:"logs,omitempty"`     // all lines: the level, or stdout or stderr, and the text
}

// How a step can end, in the words of `parley trace`.
const (
	Committed    = "committed"
	RolledBack   = "rolled_back"
	Postponed    = "postponed"
	DeadLettered = "dead_lettered"
	Released     = "released" // it never reached the handler
)

// State is the state of a conversation group. Nil is not stated, empty is none.
type State map[string]string

// IsZero tells what writes YAML that an empty state is something to state.
func (s State) IsZero() bool { return s == nil }

// Effects are what a handler staged. Nil is not stated, empty is none.
type Effects []Effect

// IsZero is as that of State.
func (e Effects) IsZero() bool { return e == nil }

// Logs are lines of a handler. Nil is not stated, empty is none.
type Logs []string

// IsZero is as that of State.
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

// Parse reads and checks data. path stands in front of errors, and bodies in files
// are looked for from its folder.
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

// Path is the file's own.
func (f *File) Path() string { return f.path }

// Text is the file as it was read.
func (f *File) Text() []byte { return f.data }

// Line is where a case of f begins.
func (f *File) Line(c *Case) int {
	return f.doc.Line("cases", slices.IndexFunc(f.Cases, func(o Case) bool { return o.Name == c.Name }))
}

// setup is what surrounds the handler in c.
func (f *File) setup(c *Case) Setup {
	s := c.Setup
	s.Queue = first(s.Queue, f.Queue, DefaultQueue)
	s.Clock = first(s.Clock, f.Clock, DefaultClock)
	s.Seed = first(s.Seed, f.Seed)
	s.Jobs = s.Jobs || f.Jobs
	s.Limits = first(s.Limits, f.Limits)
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

// joined has what both have, and of one name what stands in own.
func joined(all, own map[string]string) map[string]string {
	both := make(map[string]string)
	maps.Copy(both, all)
	maps.Copy(both, own)
	return both
}

// first is the first value that is stated.
func first[T comparable](values ...T) (stated T) {
	for _, v := range values {
		if v != stated {
			return v
		}
	}
	return stated
}

// beside is a path that the file names, from the file's folder.
func (f *File) beside(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(f.path), path)
}
