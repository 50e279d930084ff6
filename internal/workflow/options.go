package workflow

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// options are those of one command, as abi.DoOptions gives them. Times are in milliseconds.
type options struct {
	stepOptions
	childOptions
	Until *int64 `json:"until"` // the deadline of a sleep or a signal, in place of its duration
}

// stepOptions are not journaled, so a corrected value applies to the retry of a job.
type stepOptions struct {
	Timeout int64    `json:"timeout"`
	Backoff *backoff `json:"backoff"`
}

type backoff struct {
	Initial    int64   `json:"initial"`
	Max        int64   `json:"max"`
	Multiplier float64 `json:"multiplier"`
	Jitter     float64 `json:"jitter"`
}

// childOptions are journaled, because a start is repeated without the function.
type childOptions struct {
	Type          string                         `json:"type,omitempty"`
	Priority      int                            `json:"priority,omitempty"`
	Properties    map[string]string              `json:"properties,omitempty"`
	PropertyTypes map[string]broker.PropertyType `json:"property_types,omitempty"`
	Version       string                         `json:"version,omitempty"`     // parentVersion, which is the default, or deployedVersion
	Fingerprint   string                         `json:"fingerprint,omitempty"` // a worker's, of the input
}

// The values of a child's option version.
const (
	parentVersion   = "parent"
	deployedVersion = "deployed"
)

func (o *childOptions) isSet() bool {
	return o.Version != "" || o.Type != "" || o.Priority != 0 || len(o.Properties) > 0 || o.Fingerprint != ""
}

const maxOptionsBytes = 256 << 10

func parseOptions(data []byte) (o options, err error) {
	if len(data) > maxOptionsBytes {
		return o, fmt.Errorf("they have %d bytes, and the limit is %d", len(data), maxOptionsBytes)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	return o, decoder.Decode(&o)
}

// earliestDate, in 1973, is above every plausible duration and every Unix time in seconds.
const earliestDate = 100_000_000_000

// check rejects options that would have no effect on a command of that kind, or not the intended one.
func (o *options) check(k journal.Kind) error {
	switch {
	case o.stepOptions != stepOptions{} && k != journal.KindStep && k != journal.KindUndo,
		o.isSet() && k != journal.KindChild,
		o.Until != nil && !k.IsWait():
		return errors.New("it has an option of another kind of call")
	case o.Version != "" && o.Version != parentVersion && o.Version != deployedVersion:
		return fmt.Errorf("its version is %.50q; give %q or %q", o.Version, parentVersion, deployedVersion)
	case o.Timeout < 0 || o.Timeout > maxWait:
		return fmt.Errorf("its timeout of %d ms is out of range", o.Timeout)
	case o.Until != nil && *o.Until < earliestDate:
		return fmt.Errorf("its date is %s; give a date that is set, and no duration or number of seconds", time.UnixMilli(*o.Until).UTC().Format(time.DateOnly))
	case o.Backoff != nil:
		return o.Backoff.check()
	}
	return nil
}

func (b *backoff) check() error {
	longest := model.MaxAskedPause.Milliseconds()
	switch {
	case b.Initial < 0 || b.Initial > longest || b.Max > longest:
		return errors.New("its backoff must be from 0 to 24 hours; for a longer one, sleep in a loop")
	case b.Initial == 0 && *b != backoff{}:
		return errors.New("its backoff needs an initial delay")
	case b.Max != 0 && b.Max < b.Initial:
		return errors.New("the max of its backoff is below the initial delay")
	case b.Multiplier != 0 && b.Multiplier < 1:
		return errors.New("the multiplier of its backoff must be at least 1")
	case b.Jitter < 0 || b.Jitter > 1:
		return errors.New("the jitter of its backoff must be from 0 to 1")
	}
	return nil
}

// defaultBackoffRange is the ratio of a backoff's max to its initial delay, unless both are given.
const defaultBackoffRange = 100

func (b *backoff) retry() broker.Retry {
	initial, longest := time.Duration(b.Initial)*time.Millisecond, time.Duration(b.Max)*time.Millisecond
	return broker.Retry{Initial: initial, Max: cmp.Or(longest, defaultBackoffRange*initial), Multiplier: cmp.Or(b.Multiplier, 2), Jitter: b.Jitter}
}

// StepTimeout returns the timeout of the step that Next has begun, or 0. One above the handler's limit, which has that setting, breaks a rule.
func (c *Call) StepTimeout(limit time.Duration, setting string) (time.Duration, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.usable(); err != nil {
		return 0, err
	}
	timeout := time.Duration(c.function.stepOptions[c.step].Timeout) * time.Millisecond
	if timeout > limit {
		return 0, c.breakRule(model.ReasonInvalidWorkflow, "%s has a timeout of %v, but every attempt ends after %v; raise %s or lower the timeout, and then retry the job",
			c.journal.Command(c.step), timeout, limit, setting)
	}
	return timeout, nil
}
