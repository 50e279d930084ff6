package console

import (
	"time"

	"parley/api"
)

// databaseRow is a database as the page Hosts shows it.
type databaseRow struct {
	api.Database
	Lag time.Duration
}

// IsLagging reports whether an outbox row has waited for too long.
func (d databaseRow) IsLagging() bool { return d.Lag >= time.Minute }

// databases returns nothing to a scoped user, because an outbox has rows for any queue.
func (v *visit) databases() ([]databaseRow, error) {
	if !v.Unscoped() {
		return nil, nil
	}
	databases, err := v.admin.Databases(v.ctx)
	rows := make([]databaseRow, len(databases))
	for i, d := range databases {
		rows[i] = databaseRow{Database: d, Lag: time.Duration(d.OutboxLagSeconds * float64(time.Second))}
	}
	return rows, err
}
