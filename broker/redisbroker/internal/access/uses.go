package access

import (
	"context"
	"maps"
	"slices"
	"time"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// usesKey is apart from the tokens, so that a use neither changes their revision nor races with a rotation.
const usesKey = "tokens:used"

// NoteUse records when the secret with that hash was used.
func (ts *Tokens) NoteUse(ctx context.Context, hash string, at time.Time) error {
	return ts.conn.Fault("record a token's use", ts.conn.Redis().HSet(ctx, ts.conn.Keys().Key(usesKey), hash, at.UnixMilli()).Err())
}

// LastUses returns what NoteUse has recorded, by hash.
func (ts *Tokens) LastUses(ctx context.Context) (map[string]time.Time, error) {
	stored, err := ts.conn.Redis().HGetAll(ctx, ts.conn.Keys().Key(usesKey)).Result()
	uses := make(map[string]time.Time, len(stored))
	for hash, ms := range stored {
		uses[hash] = record.Time(ms)
	}
	return uses, ts.conn.Fault("read the tokens' uses", err)
}

// pruneUses deletes the uses of secrets that no token has. If it fails, the next rotation or revocation does that.
func (ts *Tokens) pruneUses(ctx context.Context) {
	uses, _ := ts.LastUses(ctx) // before the tokens, so that it has no secret that is newer than they are
	set, err := ts.AccessTokens(ctx, model.AccessTokenSet{})
	for _, t := range set.Tokens {
		delete(uses, t.SHA256)
		for _, earlier := range t.Earlier {
			delete(uses, earlier.SHA256)
		}
	}
	if err == nil && len(uses) > 0 {
		_ = ts.conn.Redis().HDel(ctx, ts.conn.Keys().Key(usesKey), slices.Collect(maps.Keys(uses))...).Err()
	}
}
