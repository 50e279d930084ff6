package validate

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// The memory budget for errors while the reason of a rejection is determined, and the cost of one error: a base, plus an amount
// per nesting level.
const (
	maxErrorBytes = 32 << 20
	errorBytes    = 256
	levelBytes    = 16
)

// errSteps ends a check that has used up its steps.
var errSteps = errors.New("no steps are left")

// meter bounds the work of one check. The library supports neither budgets nor contexts, but it checks a schema's format before it
// examines the value. So each schema gets a format that counts steps and panics when none are left.
type meter struct {
	ctx  context.Context
	left int
	look int // steps until ctx is checked again
	uses int // schemas that may still be applied: each may leave errors behind
}

// lookEvery is the number of steps, each well under a microsecond, between two checks of the context.
const lookEvery = 4096

// over is the panic that ends a check.
type over struct{ err error }

// run calls check with that many steps and uses. It returns nil, errSteps, or ctx's error.
func (m *meter) run(ctx context.Context, steps, uses int, check func()) (err error) {
	m.ctx, m.left, m.look, m.uses = ctx, steps, 0, uses
	defer func() {
		m.ctx = nil
		if r := recover(); r != nil {
			end, ours := r.(over)
			if !ours {
				panic(r)
			}
			err = end.err
		}
	}()
	check()
	return nil
}

// spend counts work that is about to be done.
func (m *meter) spend(steps int) {
	m.left -= steps
	if m.left < 0 {
		panic(over{errSteps})
	}
	m.look -= steps
	if m.look < 0 {
		m.look = lookEvery
		if err := m.ctx.Err(); err != nil {
			panic(over{err})
		}
	}
}

// attach instruments s so that each application of it is charged to m.
func (m *meter) attach(s *jsonschema.Schema) {
	p := priceOf(s)
	format := s.Format
	unique := s.UniqueItems
	s.UniqueItems = false // the library's own is quadratic for items that an attacker can make
	name := "value"
	if format != nil {
		name = format.Name
	}
	s.Format = &jsonschema.Format{Name: name, Validate: func(v any) error {
		m.charge(&p, v)
		if items, ok := v.([]any); ok && unique {
			if err := m.unique(items); err != nil {
				return err
			}
		}
		if format == nil {
			return nil
		}
		if text, ok := v.(string); ok && format.Name == "regex" {
			return m.pattern(text)
		}
		return format.Validate(v)
	}}
}

// charge counts one application of a schema with that price.
func (m *meter) charge(p *price, v any) {
	if m.uses--; m.uses < 0 {
		panic(over{errSteps})
	}
	switch v := v.(type) {
	case string:
		m.spend(p.fixed + p.beside + len(v)/64 + len(v)*p.pattern/64)
	case json.Number:
		m.spend(p.fixed + p.beside + len(v)/16)
	case []any:
		m.spend(p.fixed + p.beside*(1+len(v)/8) + len(v)*p.below)
		m.members(p, slices.Values(v))
	case map[string]any:
		m.spend(p.fixed + p.beside*(1+len(v)/8) + len(v)*p.below)
		if p.names > 0 {
			for name := range v {
				m.spend(len(name) * p.names / 64)
			}
		}
		m.members(p, maps.Values(v))
	default:
		m.spend(p.fixed + p.beside)
	}
}

// members charges for the library's setup work for each member, before it applies that member's schema.
func (m *meter) members(p *price, all iter.Seq[any]) {
	if !p.prepares {
		return
	}
	for member := range all {
		switch member := member.(type) {
		case []any:
			m.spend(len(member))
		case map[string]any:
			m.spend(len(member))
		}
	}
}
