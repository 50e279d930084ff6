package effect

import (
	"math/rand/v2"
	"strconv"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

func encodeRetry(unit *model.Unit, e *model.Effect) ([]any, error) {
	if err := model.CheckRetry(&unit.Messages[e.Index]); err != nil {
		return nil, err
	}
	pause := int64(-1)
	if e.After >= 0 {
		pause = e.After.Milliseconds()
	}
	jitter := strconv.FormatFloat(rand.Float64(), 'f', 4, 64)
	return []any{"Y", unit.Messages[e.Index].Ref, record.EscapeReason(model.ReasonRetried + ": " + e.RetryText()), pause, jitter}, nil
}

// isRetried reports whether the last of the effects that settle the message at index retries it.
func isRetried(effects []model.Effect, index int) (retried bool) {
	for i := range effects {
		if e := &effects[i]; e.SettlesMessage() && e.Index == index {
			retried = e.Kind == model.EffectRetry
		}
	}
	return retried
}
