package native

import (
	"bytes"

	"parley/broker"
	"parley/internal/model"
)

// SetResult stages the result of the job, which is stored with the commit. The last call wins. It fails with broker.ErrNotJobQueue if
// the queue has no jobs, and with broker.ErrJobDataSize above the queue's max_message_size.
func (m *Message) SetResult(result []byte) error {
	return m.attempt.stage(&model.Effect{Kind: model.EffectJobResult, Queue: m.Queue, Value: bytes.Clone(result)})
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

// Output appends to the job's output, which readers see at once. It never blocks. If the attempt fails, they are told to discard its output.
func (m *Message) Output(chunk []byte) error {
	a := m.attempt
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.inv == nil {
		return ErrAttemptDone
	}
	return a.inv.AppendOutput(chunk)
}

// Signal stages a signal to the job with that id. The value is JSON, or empty. If there is no such job, the signal waits for
// model.DefaultSignalWait. Then, or if the job has ended, it becomes a transfer dead letter of the job's queue.
func (m *Message) Signal(queue, id, name string, value []byte) error {
	signal := broker.Outgoing{MessageID: id, Body: bytes.Clone(value)}
	return m.attempt.stage(&model.Effect{Kind: model.EffectSignal, Queue: queue, Text: name, Message: signal})
}

// Cancel stages the cancellation of the job with that id. It waits for the job as a signal does.
func (m *Message) Cancel(queue, id string) error {
	return m.attempt.stage(&model.Effect{Kind: model.EffectCancelJob, Queue: queue, Message: broker.Outgoing{MessageID: id}})
}
