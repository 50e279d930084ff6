package caller

// OwnLimit is a quota error whose text is only about what the caller asked for. Any token may see it, unlike that of a full Redis or queue.
type OwnLimit struct {
	Err     error
	IsFinal bool // only another request can succeed, and not the same one later
}

// Error implements error.
func (e OwnLimit) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e OwnLimit) Unwrap() error { return e.Err }
