package turn

import (
	"context"
	"strings"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

var _ model.SlotSharer = (*Reader)(nil)

// ShareSlots implements model.SlotSharer.
func (r *Reader) ShareSlots(ctx context.Context, wanted, occupied int) (model.SlotShare, error) {
	v, err := r.run(ctx, "share", r.key, r.readers.conn.Now(), r.Name(), wanted, r.limit, occupied)
	if err != nil {
		return model.SlotShare{}, r.readers.conn.Fault("share the slots of queue "+r.queue, err)
	}
	answer, _ := v.(string)
	if err := r.refusal(answer); err != nil {
		return model.SlotShare{}, err
	}
	target, granted, _ := strings.Cut(answer, " ")
	r.slots = int(record.Int(granted))
	return model.SlotShare{Target: int(record.Int(target)), Granted: r.slots}, nil
}
