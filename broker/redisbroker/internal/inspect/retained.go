package inspect

import (
	"cmp"
	"context"
	"sort"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// Retained implements model.Retainer.
func (c *Conversations) Retained(ctx context.Context, handle string) ([]model.RetainedMessage, error) {
	q, err := c.dir.QueueOfHandle(ctx, handle)
	if err != nil {
		return nil, err
	}
	p := c.conn.Keys().Prefix(q)
	e, ok, err := c.dialogs.Lookup(ctx, q, handle)
	if err != nil || !ok {
		return nil, cmp.Or(err, endedOrUnknown(handle, q))
	}
	if e.Group == "" { // this side has ended; rows that are still there are on their way to the archive
		return nil, nil
	}

	var out []model.RetainedMessage
	err = c.messages.eachPage(ctx, p+"rt:"+handle, "-", unsizedPage, func(page []redis.XMessage) (bool, error) {
		for _, x := range page {
			f := func(k string) string { s, _ := x.Values[k].(string); return s }
			m, _ := c.dir.Decode(f("seq")+"-0", f("header"), []byte(f("body")))
			m.Status = broker.StatusRetained
			out = append(out, model.RetainedMessage{Message: m, RetainedStatus: int(record.Int(f("status")))})
		}
		return true, nil
	})
	if err != nil {
		return nil, err
	}

	waiting, err := c.waitingOf(ctx, p, handle, e.Waiting)
	if err != nil {
		return nil, err
	}
	for _, m := range waiting {
		out = append(out, model.RetainedMessage{Message: m, RetainedStatus: 1})
	}
	sort.SliceStable(out, func(i, j int) bool { return out[i].EnqueuedAt.Before(out[j].EnqueuedAt) })
	c.fillRetained(ctx, p, handle, out)
	return out, nil
}

// waitingOf returns up to limit messages of one conversation that are ready to be received or in a unit of work. It walks the
// queue until it has found them.
func (c *Conversations) waitingOf(ctx context.Context, prefix, handle string, limit int64) ([]broker.Message, error) {
	lanes, ours, err := c.messages.lanes(ctx, prefix)
	if err != nil {
		return nil, err
	}
	count, err := c.messages.pageOfLane(ctx, prefix, lanePage)
	if err != nil {
		return nil, err
	}
	var out []broker.Message
	bodies := compressedBodies{}
	for _, lane := range lanes {
		if int64(len(out)) >= limit {
			break
		}
		err := c.messages.eachPage(ctx, prefix+"s:"+lane, "-", count, func(page []redis.XMessage) (bool, error) {
			var own []redis.XMessage
			for _, e := range page {
				if head, _ := catalog.EntryFields(e.Values); strings.HasPrefix(head, handle+"|") {
					own = append(own, e)
				}
			}
			found, err := c.messages.peekEntries(ctx, prefix, lane, own, &ours, bodies)
			out = append(out, found...)
			return int64(len(out)) < limit, err
		})
		if err != nil {
			return nil, err
		}
	}
	bodies.restoreAll(out)
	return out, nil
}

func (c *Conversations) fillRetained(ctx context.Context, prefix, handle string, rows []model.RetainedMessage) {
	info, err := c.endpoints.EndpointInfo(ctx, prefix, []string{handle}, server.CallTimeout)
	e := info[handle]
	if err != nil || e == nil {
		return
	}
	for i := range rows {
		m := &rows[i].Message
		e.Describe(m)
		if rows[i].RetainedStatus == 3 { // status 3 is the copy of a sent message, which is addressed to the far side
			m.Service, m.FarService = e.FarService, e.Service
		}
	}
}

func endedOrUnknown(handle, queue string) error {
	return broker.ErrUnknownConversation.With("%s is not known on queue %q, or has ended", handle, queue).
		WithHint(": parley dialog list shows those there are, and parley dialog archive the archived ones")
}
