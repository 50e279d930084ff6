package turn

import "parley/broker"

// forwards returns an error for a receive from a queue that forwards, since its messages are only in transit.
func forwards(queue string, q *broker.QueueSettings) error {
	if q.ForwardTo == "" {
		return nil
	}
	return broker.ErrForwards.With("queue %q forwards all that comes to it to %q: receive from that", queue, q.ForwardTo)
}
