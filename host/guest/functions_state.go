package guest

import (
	"parley/internal/model"
	"parley/sdk/abi"
)

// stateful reports whether the unit belongs to a conversation group and therefore has state.
func (t *attempt) stateful() bool { return t.handling() && t.inv.Unit.Group != "" }

// stateGet returns a value of the group's state, including this attempt's staged changes.
func stateGet(in *instance, a args) int64 {
	key, buf := a.view(), a.buf()
	switch {
	case a.err != 0:
		return int64(a.err)
	case !in.stateful():
		return int64(abi.ErrNoState)
	case in.deny(State, ""):
		return int64(abi.ErrDenied)
	}
	value, ok := in.inv.Unit.State[string(key)]
	if i, wrote := in.written[string(key)]; wrote {
		e := &in.effects[i]
		value, ok = e.Value, e.Kind == model.EffectPutState
	}
	if !ok {
		return int64(abi.ErrNotFound)
	}
	return fill(in, buf, value)
}

// statePut stages a value of the group's state.
func statePut(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectPutState, Key: a.name(), Value: a.clone()}
	return in.write(&a, e)
}

// stateDelete stages deleting a key of the group's state.
func stateDelete(in *instance, a args) int64 {
	return in.write(&a, model.Effect{Kind: model.EffectDeleteState, Key: a.name()})
}

// write stages a change of the state, so that a later get of this attempt sees it.
func (in *instance) write(a *args, e model.Effect) int64 {
	switch {
	case a.err != 0:
		return int64(a.err)
	case !in.stateful():
		return int64(abi.ErrNoState)
	case e.Key == "":
		return int64(abi.ErrInvalid)
	case in.deny(State, ""):
		return int64(abi.ErrDenied)
	}
	n := in.stage(e)
	if n == 0 {
		if in.written == nil {
			in.written = make(map[string]int)
		}
		in.written[e.Key] = len(in.effects) - 1
	}
	return n
}
