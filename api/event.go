package api

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"parley/broker"
)

// Event is a queue or host event. Its JSON has type, queue, time and id, then the event's own fields in alphabetical order.
type Event struct{ broker.Event }

// MarshalJSON implements json.Marshaler.
func (e Event) MarshalJSON() ([]byte, error) {
	var b strings.Builder
	add := func(key string, v any) error {
		pair, err := json.Marshal(map[string]any{key: v})
		if err != nil {
			return err
		}
		if b.Len() > 0 {
			b.WriteByte(',')
		}
		b.Write(pair[1 : len(pair)-1])
		return nil
	}
	own := []string{"type", "queue", "time", "id"}
	values := []any{e.Type, e.Queue, Time(e.Time), e.ID}
	for i, k := range own {
		if values[i] == "" {
			continue
		}
		if err := add(k, values[i]); err != nil {
			return nil, err
		}
	}
	for _, k := range slices.Sorted(maps.Keys(e.Fields)) {
		if slices.Contains(own, k) {
			continue
		}
		if err := add(k, e.Fields[k]); err != nil {
			return nil, err
		}
	}
	return []byte("{" + b.String() + "}"), nil
}
