package archive

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/dialogarchive"
	"parley/internal/model/sbxml"
)

func decodeConversation(row *dialogarchive.Conversation) dialogarchive.Summary {
	c := dialogarchive.Summary{Handle: row.Handle, ID: model.ConversationID(row.Handle), Outcome: row.Outcome, Ended: row.Ended}
	if e := record.ParseEndpoint(string(row.Endpoint)); e != nil {
		c.Service, c.FarService, c.Contract, c.Created = e.Service, e.FarService, e.Contract, record.Time(e.Created)
	}
	if len(row.Error) > 0 {
		var err error
		if c.ErrorCode, c.ErrorDescription, err = sbxml.Parse(row.Error); err != nil {
			c.ErrorDescription = string(row.Error)
		}
	}
	return c
}

// parseEnding reads a value of archive:ends.
func parseEnding(handle, ending, errorBody string) dialogarchive.Conversation {
	ended, rest, _ := strings.Cut(ending, "|")
	outcome, endpoint, _ := strings.Cut(rest, "|")
	c := dialogarchive.Conversation{Handle: handle, Ended: record.Time(ended), Outcome: outcome, Endpoint: []byte(endpoint), Error: []byte(errorBody)}
	if e := record.ParseEndpoint(endpoint); e != nil {
		c.Service = []byte(e.Service)
	}
	return c
}

// sortable pads a number as the scripts do, so that strings compare as numbers.
func sortable(n int64) string { return fmt.Sprintf("%015d", max(n, 0)) }

func sortableID(id string) string {
	ms, count, _ := strings.Cut(id, "-")
	return sortable(record.Int(ms)) + "-" + sortable(record.Int(count))
}

// span is a member of archive:spans.
type span struct {
	of               *dialogarchive.Conversation
	earliest, latest string // its messages have positions between these
	firstID, lastID  string
}

func parseSpan(of *dialogarchive.Conversation, member string) span {
	var f [5]string
	copy(f[:], strings.Fields(member))
	return span{of: of, earliest: f[1], latest: f[2] + "~", firstID: f[3], lastID: f[4]}
}

func (a *Archive) readSpans(ctx context.Context, queue string, spans ...span) (messages []dialogarchive.Message, err error) {
	pages, err := a.conn.PipeEach(ctx, spans, func(pipe redis.Pipeliner, s span) *redis.XMessageSliceCmd {
		return pipe.XRange(ctx, a.key(queue, "archive"), s.firstID, s.lastID)
	})
	if err != nil {
		return nil, a.conn.Fault(reading, err)
	}
	for i, page := range pages {
		for _, row := range page.Val() {
			messages = append(messages, parseRow(spans[i].of, row))
		}
	}
	return messages, nil
}

func parseRow(of *dialogarchive.Conversation, row redis.XMessage) dialogarchive.Message {
	field := func(name string) string { s, _ := row.Values[name].(string); return s }
	header, _ := record.ParseHeader(field("header"))
	m := dialogarchive.Message{
		Handle: of.Handle, Position: sortable(record.Int(header.Enqueued)) + "-" + sortableID(row.ID),
		Status: int(record.Int(field("status"))), Header: []byte(field("header")), Body: []byte(field("body")),
	}
	// A commit that is restored after a failover has other times and stream ids, so the key has these only where nothing else is unique.
	identity := header.Seq + "|" + header.ID
	e := record.ParseEndpoint(string(of.Endpoint))
	mayRepeatNumbers := m.Status == statusSent && (e == nil || strings.HasPrefix(e.FarService, "parley/schedule/"))
	if mayRepeatNumbers {
		identity = row.ID
	} else if header.Seq == "" {
		identity = field("time") + "|" + field("header")
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s|%d|%s|%x", m.Handle, m.Status, identity, sha256.Sum256(m.Body)))
	m.Key = [16]byte(sum[:])
	return m
}
