package turn

import (
	"slices"

	"parley/internal/model"
)

// OnPublished registers f to be called with each topic that a committed unit sent to. Call it before opening the first reader. f must not block.
func (rs *Readers) OnPublished(f func(topic string)) { rs.onPublished = f }

// published calls the OnPublished callback for each topic that a committed settlement sent to.
func (rs *Readers) published(settle []model.Settlement, results []model.SettleResult) {
	var told []string
	for i := range results {
		if results[i].Consequence != model.Committed {
			continue
		}
		for k := range settle[i].Effects {
			e := &settle[i].Effects[k]
			if e.Kind != model.EffectSendTo || e.Message.Delay > 0 {
				continue
			}
			if topic := rs.dir.Now().Topics.Reached(e.Queue); topic != "" && !slices.Contains(told, topic) {
				told = append(told, topic)
				rs.onPublished(topic)
			}
		}
	}
}
