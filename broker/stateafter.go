package broker

import "maps"

// StateAfter returns a group's state after effects are committed. It shares their values, and leaves state as it is.
func StateAfter(state map[string][]byte, effects []Effect) map[string][]byte {
	after := map[string][]byte{}
	maps.Copy(after, state)
	for i := range effects {
		switch e := &effects[i]; e.Kind {
		case EffectPutState:
			after[e.Key] = e.Value
		case EffectDeleteState:
			delete(after, e.Key)
		}
	}
	return after
}
