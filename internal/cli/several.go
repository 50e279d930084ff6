package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/internal/english"
)

// tally counts what became of several things that one command was to do something to.
type tally struct {
	all           int
	noun, verb    string // "queue", "deleted"
	done, refused int
	worst         error // the one with the greatest exit code
}

// note counts one of them.
func (t *tally) note(err error) {
	if err == nil {
		t.done++
		return
	}
	t.refused++
	if broker.ExitCode(err) > broker.ExitCode(t.worst) {
		t.worst = err
	}
}

// result sums up why not all was done; stopped is why the rest was not tried.
func (t *tally) result(ctx context.Context, stopped error) error {
	if stopped != nil && ctx.Err() != nil {
		stopped = api.ErrInterrupted
	}
	err := cmp.Or(stopped, t.worst)
	if err == nil || t.all == 1 {
		return err
	}
	return fmt.Errorf("%d of %s %s, %d rejected, %d not tried: %w", t.done, english.Plural(t.all, t.noun), t.verb, t.refused, t.all-t.done-t.refused, err)
}

// failedJSON is the line of one of several to which nothing was done.
type failedJSON struct {
	Queue              string    `json:"queue,omitempty"`
	ConversationHandle string    `json:"conversation_handle,omitempty"`
	Error              api.Error `json:"error"`
}

// each does something to each of several things, with a line for each: its name
// under label, and what came of it under came. One that is refused stops none
// of the others, a broker that is away does. One alone is printed as an object,
// or is the error.
func (c *console) each(cmd *cobra.Command, t tally, label, came string, names []string, do func(name string) (v, value any, err error)) error {
	if t.all = len(names); t.all == 1 {
		v, value, err := do(names[0])
		if err != nil {
			return err
		}
		return c.object(cmd, v, label, names[0], came, value)
	}
	p := c.rows(cmd, strings.ToUpper(label), strings.ToUpper(came), "ERROR")
	p.live = true
	var stopped error
	for _, name := range names {
		if stopped = cmp.Or(stopped, cmd.Context().Err(), p.err); stopped != nil {
			break
		}
		v, value, err := do(name)
		t.note(err)
		if err == nil {
			p.row(v, name, value, "")
			continue
		}
		if broker.ExitCode(err) == broker.ExitUnreachable {
			stopped = err
		}
		failed := failedJSON{Queue: broker.ParsePath(name).Entity, Error: c.newErrorJSON(err)}
		if label == "handle" {
			failed.Queue, failed.ConversationHandle = "", name
		}
		p.row(failed, name, nil, failed.Error.Message)
	}
	writeErr := p.end("")
	return cmp.Or(t.result(cmd.Context(), stopped), writeErr)
}
