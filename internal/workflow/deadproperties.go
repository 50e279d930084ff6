package workflow

import (
	"encoding/json"
	"fmt"
	"math"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// propertiesMember carries a step's dead-letter properties in the cause that the journal has, because the job parks only after its other
// running steps have ended.
const propertiesMember = "dead_letter_properties"

func causeWithProperties(cause, properties string) string {
	members := map[string]json.RawMessage{}
	_ = json.Unmarshal([]byte(cause), &members) // it is an object, or empty
	members[propertiesMember] = json.RawMessage(properties)
	text, _ := json.Marshal(members) // checkProperties has parsed them
	return string(text)
}

func splitCause(stored string) (cause, properties string) {
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(stored), &members) != nil || members[propertiesMember] == nil {
		return stored, ""
	}
	if len(members) > 1 {
		cause = model.BoundCause(stored)
	}
	return cause, string(members[propertiesMember])
}

// checkProperties drops properties that the dead letter cannot have, and says why in its description. To reject the reply would run the
// step again.
func (t *taskRound) checkProperties(f *TaskFailure) {
	if _, err := t.parseProperties(f.Properties); err != nil {
		f.Properties, f.Message = "", f.Message+" (its properties were not set: "+err.Error()+")"
	}
}

func (t *taskRound) setProperties(s *model.Settlement, properties string) {
	if m, err := t.parseProperties(properties); err == nil {
		s.Properties, s.PropertyTypes = m.Properties, m.PropertyTypes
	}
}

func (t *taskRound) parseProperties(text string) (m api.Outgoing, err error) {
	var literals map[string]json.RawMessage
	if text == "" {
		return m, nil
	} else if json.Unmarshal([]byte(text), &literals) != nil {
		return m, broker.ErrInvalid.With("they must be a JSON object")
	}
	size := 0
	for name, literal := range literals {
		value, err := api.ParseLiteral(string(literal))
		if err == nil {
			err = m.SetProperty(name, value)
		}
		if err != nil {
			return m, fmt.Errorf("the property %q: %w", name, err)
		}
		size += len(name) + len(m.Properties[name])
	}
	for name, value := range t.message().Properties {
		if literals[name] == nil {
			size += len(name) + len(value)
		}
	}
	if size > model.MaxHeaderSize {
		return m, broker.ErrHeaderSize.With("%d bytes with those of the job, the limit is %d", size, model.MaxHeaderSize)
	}
	return m, model.CheckOutgoing(&m, math.MaxInt)
}
