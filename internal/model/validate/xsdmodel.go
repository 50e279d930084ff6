package validate

import (
	"encoding/xml"
	"fmt"
	"strings"
)

// models counts the elements of each definition with its groups expanded, as libxml2 compiles them: a few groups that each include the
// next twice expand to millions.
type models struct {
	own    map[string]int      // elements of a definition itself
	groups map[string][]string // groups that it refers to
	size   map[string]int      // elements with groups expanded; 0 while being counted
	open   string              // the definition that is being read
}

func newModels() *models {
	return &models{own: map[string]int{}, groups: map[string][]string{}, size: map[string]int{}}
}

// element notes a start tag of a schema at that depth. Groups of the same name in several namespaces count as one.
func (m *models) element(t xml.StartElement, depth int) {
	if depth == 1 {
		m.open = t.Name.Local + " " + value(t, "name")
	}
	switch t.Name.Local {
	case "element", "any":
		m.own[m.open]++
	case "group":
		if ref := value(t, "ref"); ref != "" {
			m.groups[m.open] = append(m.groups[m.open], "group "+ref[strings.LastIndex(ref, ":")+1:])
		}
	}
}

// check rejects a collection in which a definition is too large when expanded.
func (m *models) check() error {
	for definition := range m.groups {
		if m.of(definition) > MaxXMLModel {
			return fmt.Errorf("%w: %s has more than %d elements when its groups are written out", ErrSchema, definition, MaxXMLModel)
		}
	}
	return nil
}

// of returns a definition's expanded size, capped at MaxXMLModel+1. A recursive group counts as empty, since libxml2 rejects it.
func (m *models) of(definition string) int {
	if size, known := m.size[definition]; known {
		return size
	}
	m.size[definition] = 0
	size := m.own[definition]
	for _, group := range m.groups[definition] {
		size = min(size+1+m.of(group), MaxXMLModel+1)
	}
	m.size[definition] = size
	return size
}
