package native

import (
	"bytes"

	"parley/broker"
	"parley/internal/model"
)

// Get returns a copy of a value in the state of the message's session or conversation group, including changes that this attempt has staged.
// A message with neither has no state: broker.ErrNoState.
func (m *Message) Get(key string) (value []byte, ok bool, err error) {
	a := m.attempt
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.inv == nil:
		return nil, false, ErrAttemptDone
	case a.inv.Unit.Group == "":
		return nil, false, broker.ErrNoState
	}
	value, ok = a.inv.Unit.State[key]
	if i, staged := a.written[key]; staged {
		value, ok = a.effects[i].Value, a.effects[i].Kind == model.EffectPutState
	}
	return bytes.Clone(value), ok, nil
}

// Put stages a state value.
func (m *Message) Put(key string, value []byte) error {
	return m.changeState(&model.Effect{Kind: model.EffectPutState, Key: key, Value: bytes.Clone(value)})
}

// Delete stages the removal of a state value. A missing key is no error.
func (m *Message) Delete(key string) error {
	return m.changeState(&model.Effect{Kind: model.EffectDeleteState, Key: key})
}

func (m *Message) changeState(e *model.Effect) error {
	if e.Key == "" {
		return broker.ErrInvalid.With("a state key must not be empty")
	}
	return m.attempt.stage(e)
}
