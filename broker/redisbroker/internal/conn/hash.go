package conn

import (
	"context"
	"maps"
)

// ScanHash reads the fields of a hash that match pattern, or all for "", about page per command, so that a large one does not block Redis.
// The result is not a snapshot: a field that is added or removed meanwhile may be missing.
func (cl *Client) ScanHash(ctx context.Context, key, pattern string, page int64) (map[string]string, error) {
	fields := map[string]string{}
	for cursor := uint64(0); ; {
		pairs, next, err := cl.Redis().HScan(ctx, key, cursor, pattern, page).Result()
		if err != nil {
			return nil, err
		}
		maps.Copy(fields, ToMap(pairs))
		if cursor = next; cursor == 0 {
			return fields, nil
		}
	}
}

// ToMap converts a reply in which fields and values alternate.
func ToMap(pairs []string) map[string]string {
	fields := make(map[string]string, len(pairs)/2)
	for i := 1; i < len(pairs); i += 2 {
		fields[pairs[i-1]] = pairs[i]
	}
	return fields
}
