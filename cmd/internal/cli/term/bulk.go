package term

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/internal/text/english"
)

// Tally counts what became of several things that one command was to do something to.
type Tally struct {
	All           int
	Noun, Verb    string // "queue", "deleted"
	Done, Refused int
	worst         error // the one with the greatest exit code
}

// Note counts one of them.
func (t *Tally) Note(err error) {
	if err == nil {
		t.Done++
		return
	}
	t.Refused++
	if broker.ExitCode(err) > broker.ExitCode(t.worst) {
		t.worst = err
	}
}

// Result sums up why not all was done; stopped is why the rest was not tried.
func (t *Tally) Result(ctx context.Context, stopped error) error {
	if stopped != nil && ctx.Err() != nil {
		stopped = api.ErrInterrupted
	}
	err := cmp.Or(stopped, t.worst)
	if err == nil || t.All == 1 {
		return err
	}
	return fmt.Errorf("%d of %s %s, %d rejected, %d not tried: %w", t.Done, english.Plural(t.All, t.Noun), t.Verb, t.Refused, t.All-t.Done-t.Refused, err)
}

// failedJSON is the line of one of several to which nothing was done.
type failedJSON struct {
	Queue              string    `json:"queue,omitempty"`
	ConversationHandle string    `json:"conversation_handle,omitempty"`
	Error              api.Error `json:"error"`
}

// Each does something to each of several things, with a line for each: its name
// under label, and what came of it under came. One that is refused stops none
// of the others, a broker that is away does. One alone is printed as an object,
// or is the error.
func (c *Console) Each(cmd *cobra.Command, t Tally, label, came string, names []string, do func(name string) (v, value any, err error)) error {
	if t.All = len(names); t.All == 1 {
		v, value, err := do(names[0])
		if err != nil {
			return err
		}
		return c.Object(cmd, v, label, names[0], came, value)
	}
	p := c.Rows(cmd, strings.ToUpper(label), strings.ToUpper(came), "ERROR")
	p.Live = true
	var stopped error
	for _, name := range names {
		if stopped = cmp.Or(stopped, cmd.Context().Err(), p.Err); stopped != nil {
			break
		}
		v, value, err := do(name)
		t.Note(err)
		if err == nil {
			p.Row(v, name, value, "")
			continue
		}
		if broker.ExitCode(err) == broker.ExitUnreachable {
			stopped = err
		}
		failed := failedJSON{Queue: broker.ParsePath(name).Entity, Error: c.RedactedError(err)}
		if label == "handle" {
			failed.Queue, failed.ConversationHandle = "", name
		}
		p.Row(failed, name, nil, failed.Error.Message)
	}
	writeErr := p.End("")
	return cmp.Or(t.Result(cmd.Context(), stopped), writeErr)
}
