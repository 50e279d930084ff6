package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"parley/broker"
)

// Event is a queue or host event. Its JSON has type, queue, time and id, then the event's own fields in alphabetical order.
type Event struct{ broker.Event }

// MarshalJSON implements json.Marshaler.
func (e Event) MarshalJSON() ([]byte, error) {
	own := map[string]any{"type": e.Type, "queue": e.Queue, "time": Time(e.Time), "id": e.ID}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(e.Fields)), func(key string) bool { return own[key] != nil })
	var pairs [][]byte
	for _, key := range append([]string{"type", "queue", "time", "id"}, others...) {
		value, isOwn := own[key]
		if !isOwn {
			value = e.Fields[key]
		} else if value == "" {
			continue
		}
		object, err := json.Marshal(map[string]any{key: value})
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, object[1:len(object)-1])
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(pairs, []byte(","))), nil
}
