package turn

import "parley/internal/model"

// warnOfLargeState logs, once for each queue, that a group's state has outgrown what is advisable to read with every delivery.
func (r *Reader) warnOfLargeState(units []*model.Unit) {
	for _, u := range units {
		size := 0
		for key, value := range u.State {
			size += len(key) + len(value)
		}
		if size <= model.AdvisedStateSize {
			continue
		}
		if _, warned := r.readers.largeState.LoadOrStore(r.queue, true); !warned {
			r.readers.conn.Log("group state is large and is read with every delivery; store less, or set max_state_size",
				"queue", r.queue, "group", u.Group, "bytes", size, "advised", model.AdvisedStateSize)
		}
	}
}
