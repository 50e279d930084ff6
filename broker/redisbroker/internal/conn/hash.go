package conn

import "context"

// ScanHash reads a whole hash, about page fields per command, so that a large one does not block Redis. The result is not a snapshot:
// a field that is added or removed meanwhile may be missing.
func (cl *Client) ScanHash(ctx context.Context, key string, page int64) (map[string]string, error) {
	fields := map[string]string{}
	for cursor := uint64(0); ; {
		pairs, next, err := cl.Redis().HScan(ctx, key, cursor, "", page).Result()
		if err != nil {
			return nil, err
		}
		for i := 1; i < len(pairs); i += 2 {
			fields[pairs[i-1]] = pairs[i]
		}
		if cursor = next; cursor == 0 {
			return fields, nil
		}
	}
}
