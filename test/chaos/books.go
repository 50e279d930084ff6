package main

import (
	"fmt"
	"math"
	"strings"
	"time"
)

const wrongBalances = `
	SELECT count(*) FROM accounts a WHERE balance <>
		(SELECT coalesce(sum(amount), 0) FROM booked WHERE payee = a.id) - (SELECT coalesce(sum(amount), 0) FROM booked WHERE payer = a.id)`

// staleStates counts the transfers whose session's state did not name the transfer before.
const staleStates = `
	SELECT count(*) FROM booked JOIN (
		SELECT id, lag(id, 1, 0) OVER (PARTITION BY session ORDER BY id) AS want FROM requested WHERE session IS NOT NULL) r USING (id)
	WHERE previous <> want`

// checkBooks waits until all is handled. Then each transfer must have one booking, each booking one follow-up uid, and the balances
// must be exact. If PostgreSQL has lost commits, a transfer may instead have only the follow-up of a lost booking.
func (b *bank) checkBooks(v *verdict) error {
	var uids map[string]map[string]bool
	var err error
	missing, fewest := 0, math.MaxInt
	for deadline := time.Now().Add(2 * drainLimit); time.Now().Before(deadline) && b.t.Ctx.Err() == nil; b.rest(500 * time.Millisecond) {
		in, unreadable := b.check.Queue(b.t.Ctx, "in")
		v.stranded = int(in.Counts.Total) + b.count("SELECT count(*) FROM parley.outbox")
		if unreadable == nil && v.stranded < fewest { // a slow machine is not a stall
			fewest, deadline = v.stranded, time.Now().Add(2*drainLimit)
		}
		if err = unreadable; err != nil || v.stranded > 0 {
			continue
		}
		uids, err = b.followUps()
		if missing = b.withoutFollowUp(uids); err == nil && missing == 0 { // otherwise a sweep may still bring them back
			break
		}
	}
	if err != nil {
		return err
	}
	followed := map[string]bool{}
	for booking := range uids {
		id, _, _ := strings.Cut(booking, "/")
		followed[id] = true
	}
	for id := range strings.FieldsSeq(b.sql("SELECT id FROM requested r WHERE NOT EXISTS (SELECT FROM booked WHERE id = r.id)")) {
		if !b.lostCommits || !followed[id] {
			v.lost++
		}
	}
	v.doubled = b.count("SELECT count(*) - count(DISTINCT id) FROM booked")
	if undone := len(uids) + missing - b.count("SELECT count(*) FROM booked"); b.lostCommits {
		v.remark = fmt.Sprintf("PostgreSQL lost %d bookings whose follow-ups were sent", undone) // so the sessions' states are ahead of it
	} else if v.order = b.count(staleStates); undone > 0 {
		v.note("%d follow-ups have no booking", undone)
	}
	if wrong := b.count(wrongBalances); wrong > 0 {
		v.note("%d balances are wrong", wrong)
	}
	if missing > 0 {
		v.note("%d bookings have no follow-up", missing)
	}
	for _, ofTransfer := range uids {
		v.doubled += len(ofTransfer) - 1
	}
	return nil
}

func (b *bank) withoutFollowUp(uids map[string]map[string]bool) (bookings int) {
	for booking := range strings.FieldsSeq(b.sql("SELECT id || '/' || booking FROM booked")) {
		if uids[booking] == nil {
			bookings++
		}
	}
	return bookings
}

// followUps returns the uids in the queue "done", by transfer and booking.
func (b *bank) followUps() (map[string]map[string]bool, error) {
	uids := map[string]map[string]bool{}
	for from := int64(0); ; {
		page, err := b.check.Peek(b.t.Ctx, "done", from, 1000)
		if err != nil || len(page) == 0 {
			return uids, err
		}
		for i := range page {
			m := &page[i]
			if uids[string(m.Body)] == nil {
				uids[string(m.Body)] = map[string]bool{}
			}
			uids[string(m.Body)][m.UID("done")], from = true, m.SequenceNumber+1
		}
	}
}
