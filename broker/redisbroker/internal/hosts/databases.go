package hosts

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"parley/broker"
)

// databaseReportLife is how long a report is shown after the last host stopped making them.
const databaseReportLife = 5 * time.Minute

// ReportDatabase stores the latest report about a database.
func (hs *Hosts) ReportDatabase(ctx context.Context, r broker.DatabaseReport) (err error) {
	key := hs.conn.Keys().Key("databases")
	if r.Time, err = hs.conn.Time(ctx, key); err != nil {
		return err
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return hs.conn.Fault("report on database "+r.Name, hs.conn.Redis().HSet(ctx, key, r.Name, text).Err())
}

// Databases returns the recent reports, sorted by name.
func (hs *Hosts) Databases(ctx context.Context) ([]broker.DatabaseReport, error) {
	key := hs.conn.Keys().Key("databases")
	stored, err := hs.conn.Redis().HGetAll(ctx, key).Result()
	if err != nil || len(stored) == 0 {
		return nil, hs.conn.Fault("list the databases", err)
	}
	now, err := hs.conn.Time(ctx, key)
	if err != nil {
		return nil, err
	}
	var reports []broker.DatabaseReport
	for _, text := range stored {
		var r broker.DatabaseReport
		if json.Unmarshal([]byte(text), &r) == nil && now.Sub(r.Time) < databaseReportLife {
			reports = append(reports, r)
		}
	}
	slices.SortFunc(reports, func(a, b broker.DatabaseReport) int { return strings.Compare(a.Name, b.Name) })
	return reports, nil
}
