package main

import "time"

const wrongBalances = `
	SELECT count(*) FROM accounts a WHERE balance <>
		(SELECT coalesce(sum(amount), 0) FROM requested WHERE payee = a.id) - (SELECT coalesce(sum(amount), 0) FROM requested WHERE payer = a.id)`

// staleStates counts the transfers whose session's state did not name the transfer before.
const staleStates = `
	SELECT count(*) FROM booked JOIN (
		SELECT id, lag(id, 1, 0) OVER (PARTITION BY session ORDER BY id) AS want FROM requested WHERE session IS NOT NULL) r USING (id)
	WHERE previous <> want`

// checkBooks waits until all is handled. Then each transfer must have one row and one follow-up uid, and the balances must be exact.
func (b *bank) checkBooks(v *verdict) error {
	var uids map[string]map[string]bool
	var err error
	for deadline := time.Now().Add(2 * drainLimit); time.Now().Before(deadline) && b.t.ctx.Err() == nil; b.rest(500 * time.Millisecond) {
		in, unreadable := b.check.Queue(b.t.ctx, "in")
		v.stranded = int(in.Counts.Total) + b.count("SELECT count(*) FROM parley.outbox")
		if err = unreadable; err != nil || v.stranded > 0 {
			continue
		}
		if uids, err = b.followUps(); err == nil && len(uids) == int(v.sent) { // fewer: a sweep may still bring them back
			break
		}
	}
	if err != nil {
		return err
	}
	v.lost = b.count("SELECT count(*) FROM requested r WHERE NOT EXISTS (SELECT FROM booked WHERE id = r.id)")
	v.doubled = b.count("SELECT count(*) - count(DISTINCT id) FROM booked")
	v.order = b.count(staleStates)
	if wrong := b.count(wrongBalances); wrong > 0 {
		v.note("%d balances are wrong", wrong)
	}
	if missing := int(v.sent) - len(uids); missing > 0 {
		v.note("%d transfers have no follow-up", missing)
	}
	for _, ofTransfer := range uids {
		v.doubled += len(ofTransfer) - 1
	}
	return nil
}

// followUps returns the uids in the queue "done", by transfer.
func (b *bank) followUps() (map[string]map[string]bool, error) {
	uids := map[string]map[string]bool{}
	for from := int64(0); ; {
		page, err := b.check.Peek(b.t.ctx, "done", from, 1000)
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
