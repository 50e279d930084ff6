package sdk

// SetResult stages the result of the unit's job, which is stored with the commit. The last call counts. The error is abi.ErrNoJob if the queue
// has no jobs, and abi.ErrTooLarge above its max_message_size.
func (u *Unit) SetResult(result []byte) error {
	return u.do(func(h host) int32 { return h.jobResult(result) })
}

// Progress reports how far the unit's job is, in at most 1 KiB, such as JSON. It is visible within about a second, and is not rolled back.
func (u *Unit) Progress(progress []byte) error {
	return u.do(func(h host) int32 { return h.jobProgress(progress) })
}
