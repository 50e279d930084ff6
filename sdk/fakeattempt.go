//go:build !wasip1

package sdk

import (
	"crypto/rand"
	"slices"
	"time"

	"parley/sdk/abi"
)

// fakeState is the state of a Fake's conversation group, as the attempt sees it.
type fakeState struct{ *Fake }

// grouped reports whether the unit belongs to a conversation group and therefore has state.
func (f fakeState) grouped() bool {
	return len(f.Messages) > 0 && (f.Messages[0].Conversation != "" || f.Messages[0].Session != "")
}

// refused returns the error code for a state access, or 0 if state is available.
func (f fakeState) refused() int32 {
	switch {
	case !f.grouped():
		return int32(abi.ErrNoState)
	case f.lacks("state"):
		return int32(abi.ErrDenied)
	}
	return 0
}

func (f fakeState) stateGet(key string, buf []byte) int32 {
	if no := f.refused(); no != 0 {
		return no
	}
	v, ok := f.State[key]
	for _, e := range f.staged.Effects {
		if e.Key == key && e.Kind == EffectPutState {
			v, ok = e.Value, true
		} else if e.Key == key && e.Kind == EffectDeleteState {
			v, ok = nil, false
		}
	}
	if !ok {
		return int32(abi.ErrNotFound)
	}
	return fill(buf, string(v))
}

func (f fakeState) statePut(key string, value []byte) int32 {
	if no := f.refused(); no != 0 {
		return no
	}
	return f.stage(Effect{Kind: EffectPutState, Key: key, Value: slices.Clone(value)})
}

func (f fakeState) stateDelete(key string) int32 {
	if no := f.refused(); no != 0 {
		return no
	}
	return f.stage(Effect{Kind: EffectDeleteState, Key: key})
}

// fakeAttempt implements the host functions about the attempt and its outcome.
type fakeAttempt struct{ *Fake }

func (f fakeAttempt) deadLetter(reason, desc string) int32 {
	f.staged.Reason, f.staged.Description = reason, desc
	return 0
}

func (f fakeAttempt) retryAfter(ms int64) int32 {
	f.staged.Pause = time.Duration(ms) * time.Millisecond
	return 0
}

func (f fakeAttempt) fail(string) int32 { return 0 }

func (f fakeAttempt) log(_ int32, text string) int32 {
	f.staged.Logs = append(f.staged.Logs, text)
	return 0
}

func (f fakeAttempt) config(key string, buf []byte) int32 {
	v, ok := f.Config[key]
	if !ok {
		return int32(abi.ErrNotFound)
	}
	return fill(buf, v)
}

func (f fakeAttempt) secret(name string, buf []byte) int32 {
	v, ok := f.Secrets[name]
	if !ok {
		return int32(abi.ErrDenied)
	}
	return fill(buf, v)
}

func (f fakeAttempt) now() int64 {
	if f.Time.IsZero() {
		return time.Now().UnixNano()
	}
	return f.Time.UnixNano()
}

func (f fakeAttempt) random(buf []byte) int32 {
	rand.Read(buf) // never fails
	return 0
}

func (f fakeAttempt) traceparent(buf []byte) int32 { return fill(buf, "") }
