package console

import (
	"time"

	"parley/api"
	"parley/internal/english"
	"parley/server/console/internal/view"
)

// databaseRow is a database with its worst trouble.
type databaseRow struct {
	api.Database
	Lag     time.Duration
	Trouble string // "" if there is none
}

// databases returns nothing to a scoped user, because an outbox has rows for any queue.
func (v *visit) databases() ([]databaseRow, error) {
	if !v.Unscoped() {
		return nil, nil
	}
	databases, err := v.admin.Databases(v.ctx)
	rows := make([]databaseRow, len(databases))
	for i, d := range databases {
		row := databaseRow{Database: d, Lag: time.Duration(d.OutboxLagSeconds * float64(time.Second))}
		switch {
		case d.Error != "":
			row.Trouble = english.Truncate(d.Error, 300)
		case d.RewoundQueues > 0:
			row.Trouble = "Redis has lost committed effects of " + view.Plural(d.RewoundQueues, "queue")
		case d.StuckRows > 0:
			row.Trouble = "The broker rejects " + view.Plural(d.StuckRows, "row") + " of its outbox"
		case row.Lag >= time.Minute:
			row.Trouble = "The oldest row of its outbox has waited " + english.Duration(row.Lag)
		}
		rows[i] = row
	}
	return rows, err
}
