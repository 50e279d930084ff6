package httpapi

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/admin"
	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

const maxStack = 8 << 10

// workerError is the part of a cause that the broker drops. The stack travels there.
type workerError struct{ Message, Stack string }

// stackTraces are the errors that a request reports, by lock token.
type stackTraces map[string]workerError

func (s stackTraces) add(token, cause string) {
	var e workerError
	if cause != "" && json.Unmarshal([]byte(cause), &e) == nil && e.Stack != "" {
		s[token] = e
	}
}

// keepStacks finds the messages while they are still locked, and returns the function that stores their stack traces beside those of
// plugins. Failing to do so does not fail the request.
func (h *Handler) keepStacks(ctx context.Context, c *call, stacks stackTraces) (store func()) {
	if len(stacks) == 0 || h.options.LogStorage <= 0 {
		return func() {}
	}
	path := c.entity()
	held, _ := inclient.Store(h.client).Locked(ctx, path, slices.Collect(maps.Keys(stacks)))
	return func() {
		asHost := admin.WithPrincipal(ctx, api.Principal{Name: "host", Role: api.RoleManage}) // the lock token is the worker's authority
		for _, d := range held {
			m, e := &d.Unit.Messages[0], stacks[d.Token]
			failure := api.PluginFailure{
				Time: api.Time(time.Now()), Reason: model.ReasonHandlerError, Text: model.Truncate(e.Message), Output: []api.OutputLine{},
				Stack: strings.ToValidUTF8(e.Stack[:min(len(e.Stack), maxStack)], ""),
				AttemptRef: api.AttemptRef{
					Host: c.worker(true).name, Queue: path, MessageID: m.MessageID, SequenceNumber: m.SequenceNumber, Attempt: m.Delivery(),
				},
				AttemptTrace: api.AttemptTrace{MessageType: m.Type},
			}
			if err := h.admin.RecordFailure(asHost, m.UID(path), failure, h.options.LogStorage/2); err != nil {
				h.options.Logger.Debug("a worker's stack trace was not stored", "error", err)
				return
			}
		}
	}
}
