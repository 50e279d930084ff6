package sdk

// SetResult stages the result of the unit's job, which is stored with the commit. The last call wins. The error is abi.ErrNoJob if the queue
// has no jobs, and abi.ErrTooLarge above its max_message_size.
func (u *Unit) SetResult(result []byte) error {
	return u.do(func(h host) int32 { return h.jobResult(result) })
}

// Progress reports how far the unit's job is, in at most 1 KiB, such as JSON. It is visible within about a second, and is not rolled back.
func (u *Unit) Progress(progress []byte) error {
	return u.do(func(h host) int32 { return h.jobProgress(progress) })
}

// Output appends to the output of the unit's job, which readers see at once. If the attempt fails, they are told to discard its output.
func (u *Unit) Output(chunk []byte) error {
	return u.do(func(h host) int32 { return h.jobOutput(chunk) })
}

// Signal stages a signal to the job with that id, and needs the capability signal:QUEUE. The value is JSON, or empty. If there is no such
// job, the signal waits for an hour. Then, or if the job has ended, it becomes a transfer dead letter of the job's queue.
func (u *Unit) Signal(queue, id, name string, value []byte) error {
	return u.do(func(h host) int32 { return h.jobSignal(queue, id, name, value) })
}

// Cancel stages the cancellation of the job with that id, and needs the capability signal:QUEUE. It waits for the job as a signal does.
func (u *Unit) Cancel(queue, id string) error {
	return u.do(func(h host) int32 { return h.jobCancel(queue, id) })
}
