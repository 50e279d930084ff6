package turn

import (
	"context"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// readEndpoints parses the endpoints in a turn's reply, and reports whether any was not cached yet, in which case more may follow.
func (r *Reader) readEndpoints(c *Cursor) (news bool) {
	for range c.count() {
		h, line, _ := strings.Cut(c.Line(), " ")
		e := record.ParseEndpoint(line)
		switch {
		case e == nil:
			c.Bad = true
		case r.readers.endpoints.Seen(h) == nil:
			news = true
			r.readers.endpoints.Note(h, e)
		}
	}
	return news
}

// fillDialogs adds the fields that dialog entries do not carry: services, contract and priority. If the reply had no endpoints (because the
// previous one had no new ones), it fetches them within a fraction of the lease, and the next reply includes them again.
func (r *Reader) fillDialogs(ctx context.Context, units []*model.Unit) error {
	var handles []string
	var lacking []*broker.Message
	for _, u := range units {
		for i := range u.Messages {
			m := &u.Messages[i]
			if m.Conversation == "" || !record.IsDialogGroup(u.Group) {
				continue
			}
			if e := r.readers.endpoints.Seen(m.Conversation); e != nil {
				e.Describe(m)
			} else {
				handles, lacking = append(handles, m.Conversation), append(lacking, m)
			}
		}
	}
	if len(handles) == 0 {
		return nil
	}
	r.wantsEps = true
	info, err := r.readers.endpoints.EndpointInfo(ctx, r.Prefix, handles, r.lease/4)
	for _, m := range lacking {
		if e := info[m.Conversation]; e != nil {
			e.Describe(m)
		}
	}
	return err
}
