package audit

import (
	"context"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// page is one reply of a script that checks and repairs a part of a queue atomically.
type page struct {
	differences, repaired []broker.Difference
	children              []child // only from job_audit
}

// eachPage calls a paged audit script until its cursor is exhausted. The cursor and the repair flag follow args.
func (au *Auditor) eachPage(ctx context.Context, script, queue string, repair bool, each func(page) error, args ...any) error {
	c := au.conn
	for cursor := "0"; ; {
		reply, err := c.RepeatStrings(ctx, script, c.Keys().Prefix(queue)+"meta", slices.Concat([]any{c.Now()}, args, []any{cursor, record.Flag(repair)})...)
		if err != nil {
			return err
		}
		if err := each(decodePage(queue, reply[1:])); err != nil {
			return err
		}
		if cursor = reply[0]; cursor == "0" {
			return nil
		}
	}
}

func decodePage(queue string, rows []string) (p page) {
	for f := range slices.Chunk(rows, 4) {
		difference := broker.Difference{Queue: queue, Rule: f[0], Want: record.Unescape(f[1]), Got: f[2]}
		switch f[3] {
		case "child":
			uid, id, _ := strings.Cut(f[0], "|")
			p.children = append(p.children, child{uid: uid, escapedID: id, parentQueue: record.Unescape(f[1]), parentID: record.Unescape(f[2])})
		case "1":
			p.repaired = append(p.repaired, difference)
		default:
			p.differences = append(p.differences, difference)
		}
	}
	return p
}

// report adds a page to the report.
func (a *auditor) report(p page) error {
	a.rep.Differences, a.rep.Repaired = append(a.rep.Differences, p.differences...), append(a.rep.Repaired, p.repaired...)
	return nil
}
