package postgres

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode"

	"parley/internal/model/jobhistory"
)

// rejectedData is the error of a call whose values the database cannot take, such as a character that its encoding lacks.
type rejectedData struct {
	error
	cause, sqlState string
}

func (r *rejectedData) Unwrap() error { return r.error }

// isUntranslatable reports whether a value has a character that the database's encoding lacks.
func isUntranslatable(err error) bool {
	rejection, isRejected := errors.AsType[*rejectedData](err)
	return isRejected && rejection.sqlState == "22P05"
}

func isAboutData(err error) bool {
	const invalidValue, constraint, tooLarge = "22", "23", "54"
	state := sqlState(err)
	return strings.HasPrefix(state, invalidValue) || strings.HasPrefix(state, constraint) || strings.HasPrefix(state, tooLarge)
}

func (h *history) Save(ctx context.Context, queue string, readAt time.Time, rows []jobhistory.Row) error {
	if err := h.requireOwner(ctx); err != nil {
		return err
	}
	// One statement cannot write a key twice, and a start that was repeated after its job had ended has the same key.
	var latest []jobhistory.Row
	seen := map[[16]byte]bool{}
	for _, r := range slices.Backward(rows) {
		if key := *jobKey(queue, r.ID, r.UID); !seen[key] {
			seen[key], latest = true, append(latest, r)
		}
	}
	rejected := new(jobhistory.RejectedRows)
	if err := h.saveEach(ctx, queue, readAt, latest, rejected); err != nil || len(rejected.IDs) == 0 {
		return err
	}
	return rejected
}

// saveEach halves rows until it finds those that the database rejects, and adds them to rejected.
func (h *history) saveEach(ctx context.Context, queue string, readAt time.Time, rows []jobhistory.Row, rejected *jobhistory.RejectedRows) error {
	err := h.saveAll(ctx, queue, readAt, rows)
	rejection, isRejected := errors.AsType[*rejectedData](err)
	if !isRejected || len(rows) == 0 {
		return err
	}
	if half := len(rows) / 2; half > 0 {
		if err := h.saveEach(ctx, queue, readAt, rows[:half], rejected); err != nil {
			return err
		}
		return h.saveEach(ctx, queue, readAt, rows[half:], rejected)
	}
	// The job itself is stored as bytes, so it is worth keeping without the words that the database's encoding may lack.
	if row := rows[0]; onlyASCII(row.Text) != row.Text {
		row.Text = onlyASCII(row.Text)
		h.saidOnlyASCII.Do(func() {
			h.opt.Log.Warn("the database rejects the text of some jobs, so a search of the history finds only their ASCII words; use a database with the encoding UTF8",
				"queue", queue, "job", row.ID, "error", rejection.cause)
		})
		return h.saveEach(ctx, queue, readAt, []jobhistory.Row{row}, rejected)
	}
	rejected.IDs = append(rejected.IDs, rows[0].ID)
	rejected.Cause = cmp.Or(rejected.Cause, rejection.cause)
	return nil
}

func onlyASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return '?'
		}
		return r
	}, text)
}

func (h *history) saveAll(ctx context.Context, queue string, readAt time.Time, rows []jobhistory.Row) error {
	type row = jobhistory.Row
	return h.queryValue(ctx, callTimeout, nil, "SELECT parley.history_save($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15)", queue, readAt,
		columnOf(rows, func(r *row) *[16]byte { return jobKey(queue, r.ID, r.UID) }),
		columnOf(rows, func(r *row) string { return storable(r.ID) }),
		columnOf(rows, func(r *row) string { return r.UID }),
		columnOf(rows, func(r *row) int64 { return r.Number }),
		columnOf(rows, func(r *row) string { return string(r.Status) }),
		columnOf(rows, func(r *row) time.Time { return r.Created }),
		columnOf(rows, func(r *row) time.Time { return r.Finished }),
		columnOf(rows, func(r *row) string { return r.RerunAs }),
		columnOf(rows, func(r *row) string { return r.Text }),
		columnOf(rows, func(r *row) []byte { return r.Summary }),
		columnOf(rows, func(r *row) []byte { return r.Detail }),
		columnOf(rows, func(r *row) *[16]byte { return jobKey(queue, r.ID, r.RerunOf) }),
		columnOf(rows, func(r *row) *[16]byte { return jobKey(queue, r.ID, r.Replaces) }))
}

func columnOf[Row, T any](rows []Row, value func(*Row) T) []T {
	column := make([]T, len(rows))
	for i := range rows {
		column[i] = value(&rows[i])
	}
	return column
}
