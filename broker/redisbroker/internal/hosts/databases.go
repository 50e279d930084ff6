package hosts

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// databaseReportLife is how long a report is shown after the last host stopped making them.
const databaseReportLife = 5 * time.Minute

// ReportDatabase stores the latest report about a database.
func (hs *Hosts) ReportDatabase(ctx context.Context, r model.DatabaseReport) (err error) {
	key := hs.conn.Keys().Key("databases")
	if r.Time, err = hs.conn.Time(ctx, key); err != nil {
		return err
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	_, err = hs.conn.Repeat(ctx, "database_field", hs.conn.Keys().Key("version"), "", r.Name, text, record.Flag(false))
	return hs.conn.Fault("report on database "+r.Name, err)
}

// NamespaceIdentity returns a random name that distinguishes this namespace from one of the same name on another server. A flush changes
// it, and so does another server process: a restart, a failover or a copy.
func (hs *Hosts) NamespaceIdentity(ctx context.Context) (string, error) {
	const field = "" // no database has that name
	reply, err := hs.conn.Repeat(ctx, "database_field", hs.conn.Keys().Key("version"), "", field, rand.Text(), record.Flag(true))
	identity, _ := reply.(string)
	return identity, hs.conn.Fault("read the identity of the namespace", err)
}

// ReportLostReceipts emits the event receipts_lost: a queue has lost receipts that the database no longer has, the last applied at appliedAt.
func (hs *Hosts) ReportLostReceipts(ctx context.Context, database, queue string, appliedAt time.Time) error {
	err := hs.conn.NamespaceEvent(ctx, "type", "receipts_lost", "queue", record.Escape(queue), "database", record.Escape(database),
		"until", appliedAt.UTC().Format(time.RFC3339))
	return hs.conn.Fault("report the lost receipts of queue "+queue, err)
}

// Databases returns the reports that hosts made in the last five minutes, sorted by name.
func (hs *Hosts) Databases(ctx context.Context) ([]model.DatabaseReport, error) {
	key := hs.conn.Keys().Key("databases")
	stored, err := hs.conn.Redis().HGetAll(ctx, key).Result()
	if err != nil || len(stored) == 0 {
		return nil, hs.conn.Fault("list the databases", err)
	}
	now, err := hs.conn.Time(ctx, key)
	if err != nil {
		return nil, err
	}
	var reports []model.DatabaseReport
	for _, text := range stored {
		var r model.DatabaseReport
		if json.Unmarshal([]byte(text), &r) == nil && now.Sub(r.Time) < databaseReportLife {
			r.Age = now.Sub(r.Time)
			reports = append(reports, r)
		}
	}
	slices.SortFunc(reports, func(a, b model.DatabaseReport) int { return strings.Compare(a.Name, b.Name) })
	return reports, nil
}
