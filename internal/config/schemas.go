package config

import (
	"strings"

	"parley/broker"
	"parley/internal/model/validate"
)

// schemas loads a message type's schemas and compiles them, to catch errors before anything is applied.
func (f *File) schemas(i int, t *broker.MessageType) error {
	for j, name := range f.MessageTypes[i].Schemas {
		data, err := ReadText(f.Path(name), validate.MaxSchemaBytes)
		if err != nil {
			return refuse(f.name, f.Line("message_types", i, "schemas", j), "schemas: %s cannot be read: %v", name, err)
		}
		t.Schemas = append(t.Schemas, data)
	}
	if _, err := validate.Compile(t.Validation, t.Schemas); err != nil {
		text := strings.TrimPrefix(err.Error(), validate.ErrSchema.Error()+": ")
		return refuse(f.name, f.Line("message_types", i, "schemas"), "schemas of %q: %s", t.Name, text)
	}
	return nil
}
