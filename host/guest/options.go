package guest

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// Instances says how long an instance lives.
type Instances string

// The instance policies.
const (
	Pooled     Instances = "pooled"      // used again as long as its attempts commit
	Warm       Instances = "warm"        // also used again after its handler has returned an error
	PerAttempt Instances = "per_attempt" // a fresh one for every attempt
)

// Options configures Load. The zero value of each field is its default.
type Options struct {
	Name           string            // of the plugin, for logs and errors
	Limits         Limits            // DefaultLimits where zero
	Config         map[string]string // the values that the host function config returns
	CacheDir       string            // where compiled code is kept, a folder that only this user may write to; "": nowhere
	TrustCache     bool              // skip the check of who may write to CacheDir
	Instances      Instances         // "": Pooled
	MaxInvocations int               // an instance is closed after so many attempts; 0: never for that reason
	MaxInstances   int               // Run waits while so many instances run; 0: as many as there are callers
	Log            *slog.Logger      // gets guests' log lines, at a limited rate; nil: they are discarded
	Capabilities   []Capability      // what the plugin may do; see Confined
	Confined       bool              // it has only Capabilities; implied if those include one of Freedoms, such as State or a ToQueue grant
	Secrets        *Secrets          // values for the SecretOf capabilities; nil: none
	Peeker         model.Peeker      // answers queue_peek; nil: it answers ERR_NOT_AVAILABLE
	Retainer       model.Retainer    // answers dialog_retained; nil: it answers ERR_NOT_AVAILABLE
	Deterministic  bool              // fixed random bytes and a clock that only counts its readings: same fuel for the same input
	Seed           uint64            // of the random bytes of a deterministic plugin; each instance begins with it
	HTTP           *outbound.Client  // sends the calls that Capabilities grant; nil: only an interceptor answers them
	Budget         *Budget           // memory that it shares with the other plugins of its host; nil: no limit
	CompileMemory  int64             // bytes that compiling the module may take; 0: 4 GiB
	CompileTime    time.Duration     // CPU time that it may take; 0: 10 minutes

	Args []string          // command-line arguments, after the program name
	Env  map[string]string // environment variables; each granted secret is one too
	// DenialRemedy tells an operator how to grant a capability. Its answer goes into the error of an attempt that lacked it. It may be nil.
	DenialRemedy func(Capability) string

	stated   Limits // Limits without defaults
	timeless bool   // it is confined without Clock
}

func (o Options) withDefaults() (Options, error) {
	o.stated, o.Limits = o.Limits, o.Limits.within(o.Budget).withDefaults()
	o.Instances = cmp.Or(o.Instances, Pooled)
	if o.Instances != Pooled && o.Instances != Warm && o.Instances != PerAttempt {
		return o, fmt.Errorf("instances is %q: it must be %q, %q or %q", o.Instances, Pooled, Warm, PerAttempt)
	}
	if o.MaxInvocations < 0 || o.MaxInstances < 0 {
		return o, fmt.Errorf("max_invocations and max_instances must not be negative")
	}
	if strings.ContainsRune(strings.Join(o.Args, ""), 0) {
		return o, fmt.Errorf("args contains a zero byte: remove it")
	}
	for name, value := range o.Env {
		if name == "" || strings.Contains(name, "=") || strings.ContainsRune(name+value, 0) {
			return o, fmt.Errorf("env %q is invalid: give it a name without =, and remove any zero byte", name)
		}
	}
	for _, c := range o.Capabilities {
		if !c.known() {
			return o, fmt.Errorf("capability %q is unknown: use one of %v", c, slices.Concat(Capabilities(), Freedoms(), []Capability{SecretOf + "NAME", ToHTTP + "https://HOST", ToDatabase + "NAME", ToSignal + "NAME"}))
		}
		o.Confined = o.Confined || c.confines()
	}
	o.timeless = o.Confined && !slices.Contains(o.Capabilities, Clock)
	return o, o.Limits.check()
}

// startTime is how long an instance may take to start.
func (o *Options) startTime() time.Duration { return cmp.Or(o.stated.Time, defaultStartTime) }
