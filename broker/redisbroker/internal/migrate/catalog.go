package migrate

import (
	"context"
	"encoding/json"
	"maps"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
)

func (m *Migrator) entries(ctx context.Context) (map[string]string, error) {
	entries, err := m.conn.Redis().HGetAll(ctx, m.conn.Keys().Key("entities")).Result()
	return entries, m.conn.Fault("read the catalog", err)
}

// Catalog implements catalog.Migration.
func (m *Migrator) Catalog(entries map[string]string) error {
	listed, err := listedEntries(entries)
	maps.Copy(entries, listed)
	return err
}

// listedEntries returns a catalog entry for each definition in the three lists of release 0.1. They override single entries, since
// later releases removed the lists whenever they wrote one.
func listedEntries(entries map[string]string) (map[string]string, error) {
	var defs broker.Definitions
	for name, list := range map[string]any{"p/": &defs.Priorities, "n/": &defs.Notify, "t/": &defs.Schedules} {
		if text, isStored := entries[name]; isStored {
			if err := json.Unmarshal([]byte(text), list); err != nil {
				return nil, broker.ErrCorrupt.With("the directory entry %q: %v", name, err)
			}
		}
	}
	listed := map[string]string{}
	for _, d := range defs.All() {
		value, _ := json.Marshal(d) // it was just decoded
		listed[catalog.Field(d.Ref())] = string(value)
	}
	return listed, nil
}
