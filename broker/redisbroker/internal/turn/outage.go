package turn

import (
	"context"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

var _ model.OutageReader = (*Reader)(nil)

// backoffsPerCall bounds the script end_backoffs.
const backoffsPerCall = 256

// FairKey implements model.OutageReader.
func (r *Reader) FairKey(ctx context.Context, u *model.Unit) string {
	_ = r.readers.dir.Fresh(ctx) // the last known setting will do
	e, _ := r.readers.dir.Now().Queue(r.entity)
	property := e.Settings.Fairness.Key
	if property == "" {
		return ""
	}
	value := u.Messages[0].Properties[property]
	if len(value) > model.MaxFairKeySize {
		hash := "~" + broker.DeriveUID(property, value)
		value = value[:model.MaxFairKeySize-len(hash)] + hash
	}
	return property + "=" + value
}

// EndBackoffs implements model.OutageReader.
func (r *Reader) EndBackoffs(ctx context.Context, units []model.Backoff) error {
	conn := r.readers.conn
	for page := range slices.Chunk(units, backoffsPerCall) {
		args := []any{conn.Now()}
		for _, b := range page {
			args = append(args, b.Unit, b.Until.UnixMilli())
		}
		if _, err := conn.Repeat(ctx, "end_backoffs", r.key, args...); err != nil {
			return conn.Fault("end backoffs on queue "+r.entity, err)
		}
	}
	return nil
}
