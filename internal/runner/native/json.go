package native

import (
	"sync"

	"parley/internal/runner/projection"
	"parley/sdk"
)

// projections has one entry for each Go type that handlers decode into.
var projections sync.Map // spec -> *projection.Projection

// JSON decodes the body like sdk.DecodeJSON, with the same errors; only the Offset of an UnmarshalTypeError may differ. It is several times faster on a
// large body of which v needs little.
func (m *Message) JSON(v any) error {
	if p := projectionFor(v); p != nil {
		if wanted, err := p.Append(make([]byte, 0, 256), m.Body); err == nil {
			return sdk.DecodeJSON(wanted, v)
		}
	}
	return sdk.DecodeJSON(m.Body, v)
}

// projectionFor returns nil if v needs the whole document.
func projectionFor(v any) *projection.Projection {
	spec := sdk.JSONSpec(v)
	if spec == "" {
		return nil
	}
	p, known := projections.Load(spec)
	if !known {
		p, _ = projection.Parse(spec) // nil beyond the limits of a spec
		projections.Store(spec, p)
	}
	return p.(*projection.Projection)
}
