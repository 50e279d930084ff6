package catalog

import (
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// StoredBody returns the form in which a body that is sent to queue is stored. Scripts forward it as it is, so it is compressed
// if any queue on the forwarding path has compression.
func (d *Known) StoredBody(queue string, body []byte) record.Body {
	for hops := 0; len(body) >= record.MinCompressed && queue != "" && hops <= model.MaxHops; hops++ {
		if d.queues.of(queue).Settings.Compression != "" {
			return record.Compress(body)
		}
		queue = d.queues.of(queue).Settings.ForwardTo
	}
	return record.Body{Bytes: body}
}
