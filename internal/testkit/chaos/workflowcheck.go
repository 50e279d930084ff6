package main

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
)

// The rows of an order, in the order of their commits. An undo step may run for a step that never committed, but no committed step may lack its undo.
var (
	completedOrder   = regexp.MustCompile(`^reserve charge (ship1 ship2|ship2 ship1) close $`)
	compensatedOrder = regexp.MustCompile(`^(|release |reserve (refund )?release |reserve charge ((ship1 (ship2 )?|ship2 (ship1 )?)?(close )?recall )?refund release )$`)
)

// checkOrders waits until nothing is unfinished, and compares each order's end with its rows.
func (b *bank) checkOrders(l *jobLoad, orders int, v *verdict) error {
	jobs, err := b.finalJobs(v)
	if err != nil {
		return err
	}
	rows := map[string][]string{}
	for row := range strings.FieldsSeq(b.sql("SELECT ord, what FROM effects ORDER BY serial")) {
		order, what, _ := strings.Cut(row, "|")
		rows[order] = append(rows[order], what)
	}
	v.sent, v.lost = int64(len(jobs)), max(orders-len(jobs), 0)
	problems, ends, versions, reserved := l.problems, map[broker.JobStatus]int{}, map[string]bool{}, 0
	for _, job := range jobs {
		own, want := rows[job.ID], compensatedOrder
		if ends[job.Status]++; job.Status == broker.JobCompleted {
			want = completedOrder
		}
		if versions[job.Version] = true; slices.Contains(own, "reserve") {
			reserved++
		}
		v.doubled += len(own) - len(slices.Compact(slices.Sorted(slices.Values(own))))
		if text := strings.TrimLeft(strings.Join(own, " ")+" ", " "); !want.MatchString(text) {
			problems = append(problems, fmt.Sprintf("order %s is %s (%s) with the rows %q", job.ID, job.Status, job.Error, text))
		}
	}
	delete(versions, "")
	if mixed := b.count("SELECT count(*) FROM (SELECT FROM effects WHERE what NOT LIKE 'ship%' GROUP BY ord HAVING count(DISTINCT version) > 1) mixed"); mixed > 0 {
		problems = append(problems, strconv.Itoa(mixed)+" orders changed their version")
	}
	if len(ends) < 3 || len(versions) < 4 {
		problems = append(problems, fmt.Sprintf("too tame: the orders ended as %v, on %d versions", ends, len(versions)))
	}
	for _, problem := range problems[:min(len(problems), 10)] {
		v.note("%s", problem)
	}
	v.remark = fmt.Sprintf("%v on %d versions", ends, len(versions))
	if err := b.awaitRest(reserved); err != nil {
		return err
	}
	report, err := b.check.Audit(b.t.Ctx)
	auditNotes(report, v)
	return err
}

// awaitRest waits until no child is left, no version is pinned, and each reservation has sent its one message.
func (b *bank) awaitRest(reserved int) error {
	return b.until(fmt.Sprintf("empty job queues without pins, and %d messages in done", reserved), func() bool {
		for queue, want := range map[string]int{"in": 0, "home": 0, "done": reserved} {
			if info, err := b.check.Queue(b.t.Ctx, queue); err != nil || info.Counts.Total != int64(want) {
				return false
			}
		}
		held, err := b.check.HeldVersions(b.t.Ctx)
		return err == nil && !slices.ContainsFunc(held, func(v broker.HeldVersion) bool { return v.Jobs > 0 })
	})
}
