//go:build !wasip1

package sdk

import (
	"crypto/rand"
	"slices"
	"time"

	"parley/sdk/abi"
)

// grouped reports whether the unit belongs to a conversation group and therefore has state.
func (f host) grouped() bool {
	return len(f.Messages) > 0 && (f.Messages[0].Conversation != "" || f.Messages[0].Session != "")
}

// stateError returns the error code for a state access, or 0 if state is available.
func (f host) stateError() int32 {
	switch {
	case !f.grouped():
		return int32(abi.ErrNoState)
	case f.lacks("state"):
		return int32(abi.ErrDenied)
	}
	return 0
}

func (f host) stateGet(key string, buf []byte) int32 {
	if no := f.stateError(); no != 0 {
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

func (f host) statePut(key string, value []byte) int32 {
	if no := f.stateError(); no != 0 {
		return no
	}
	return f.stage(Effect{Kind: EffectPutState, Key: key, Value: slices.Clone(value)})
}

func (f host) stateDelete(key string) int32 {
	if no := f.stateError(); no != 0 {
		return no
	}
	return f.stage(Effect{Kind: EffectDeleteState, Key: key})
}

func (f host) deadLetter(reason, desc string) int32 {
	f.staged.Reason, f.staged.Description = reason, desc
	return 0
}

func (f host) retryAfter(ms int64) int32 {
	f.staged.Pause = time.Duration(ms) * time.Millisecond
	return 0
}

func (f host) fail(string) int32 { return 0 }

func (f host) log(_ int32, text string) int32 {
	f.staged.Logs = append(f.staged.Logs, text)
	return 0
}

func (f host) config(key string, buf []byte) int32 {
	v, ok := f.Config[key]
	if !ok {
		return int32(abi.ErrNotFound)
	}
	return fill(buf, v)
}

func (f host) secret(name string, buf []byte) int32 {
	v, ok := f.Secrets[name]
	if !ok {
		return int32(abi.ErrDenied)
	}
	return fill(buf, v)
}

func (f host) now() int64 {
	if f.Time.IsZero() {
		return time.Now().UnixNano()
	}
	return f.Time.UnixNano()
}

func (f host) random(buf []byte) int32 {
	rand.Read(buf) // never fails
	return 0
}

func (f host) traceparent(buf []byte) int32 { return fill(buf, "") }
