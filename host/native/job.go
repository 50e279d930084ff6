package native

import (
	"bytes"

	"parley/broker"
)

// SetResult stages the result of the job, which is stored with the commit. The last call counts. It fails with broker.ErrNotJobQueue if
// the queue has no jobs, and with broker.ErrJobDataSize above the queue's max_message_size.
func (m *Message) SetResult(result []byte) error {
	return m.attempt.stage(&broker.Effect{Kind: broker.EffectJobResult, Queue: m.Queue, Value: bytes.Clone(result)})
}

// Progress reports how far the job is, in at most 1 KiB, such as JSON. It is visible within about a second, and is not rolled back.
// It never blocks, so it may be called for each item of a loop.
func (m *Message) Progress(progress []byte) error {
	a := m.attempt
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.inv == nil {
		return ErrAttemptDone
	}
	return a.inv.ReportProgress(progress)
}
