package cli

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"parley/internal/config"
)

// configReference lists the keys of config.File with their comments in sample.yaml. A key's comment stands on its line or directly
// above it, and may end in "Default: VALUE.".
func configReference(t *testing.T) string {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(config.Sample), &document); err != nil {
		t.Fatal(err)
	}
	s := sampleComments{t, strings.Split(config.Sample, "\n")}
	head, _, _ := strings.Cut(config.Sample, "\n\n")
	conventions := strings.Split(head, "\n#\n")[2:] // after the title and the commands
	page := "# Config file reference\n\n`parley apply` and `parley serve` read one YAML file. `parley sample-config` prints an example with every key.\n"
	for _, paragraph := range conventions {
		page += "\n" + strings.ReplaceAll(strings.TrimPrefix(paragraph, "# "), "\n# ", "\n") + "\n"
	}
	environments, _ := s.find("environments", document.Content) // merged before the fields are decoded
	page += s.section("Top-level keys", "", reflect.TypeFor[config.File](), document.Content)
	return page + "\n## environments\n\n" + escapeMarkdown(environments) + "\n"
}

// sampleComments finds the comments of keys in the lines of sample.yaml.
type sampleComments struct {
	t     *testing.T
	lines []string
}

// section renders the keys of typ as a table, followed by a section for each list of entries and each top-level mapping.
func (s sampleComments) section(title, intro string, typ reflect.Type, examples []*yaml.Node) string {
	rows, subsections := s.keys("", title, typ, examples)
	if intro != "" {
		intro = "\n" + escapeMarkdown(intro) + "\n"
	}
	return "\n## " + title + "\n" + intro + tableHead("Key", "Default", "Meaning") + rows + subsections
}

func (s sampleComments) keys(prefix, title string, typ reflect.Type, examples []*yaml.Node) (rows, subsections string) {
	topLevel := typ == reflect.TypeFor[config.File]()
	for field := range typ.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		isListedElsewhere := field.Type == reflect.TypeFor[config.Queue]() || field.Type == reflect.TypeFor[config.Plugin]()
		if field.Anonymous && isListedElsewhere {
			key = "name" // the other keys of a subscription or a template are under queues and plugins
		}
		if key == "" {
			continue
		}
		comment, values := s.find(key, examples)
		switch inner := field.Type; {
		case inner.Kind() == reflect.Slice && hasKeys(inner.Elem()) && topLevel:
			subsections += s.section(key, comment, inner.Elem(), values)
		case inner.Kind() == reflect.Slice && hasKeys(inner.Elem()):
			subsections += s.section(title+"."+prefix+key, comment, inner.Elem(), values)
		case hasKeys(inner) && topLevel:
			subsections += s.section(key, comment, inner, values)
		case hasKeys(inner) && !isListedElsewhere:
			nestedRows, nestedSections := s.keys(prefix+key+".", title, inner, values)
			rows, subsections = rows+nestedRows, subsections+nestedSections
		case inner.Kind() == reflect.Pointer && hasKeys(inner.Elem()): // the key itself turns something on
			meaning, byDefault, _ := strings.Cut(comment, " Default: ")
			nestedRows, nestedSections := s.keys(prefix+key+".", title, inner.Elem(), values)
			subsections += nestedSections
			rows += tableRow("`"+prefix+key+"`", escapeMarkdown(strings.TrimSuffix(byDefault, ".")), escapeMarkdown(meaning)) + nestedRows
		default:
			if comment == "" {
				s.t.Errorf("sample.yaml needs a comment on or above the key %s%s of %s", prefix, key, title)
			}
			meaning, byDefault, _ := strings.Cut(comment, " Default: ")
			rows += tableRow("`"+prefix+key+"`", escapeMarkdown(strings.TrimSuffix(byDefault, ".")), escapeMarkdown(meaning))
		}
	}
	return rows, subsections
}

// hasKeys reports whether typ is read from a YAML mapping with fixed keys.
func hasKeys(typ reflect.Type) bool {
	return typ.Kind() == reflect.Struct && slices.ContainsFunc(reflect.VisibleFields(typ), func(f reflect.StructField) bool { return f.Tag.Get("yaml") != "" })
}

// find returns the first comment that key has in any of the example mappings, and the mappings that it holds in all of them.
func (s sampleComments) find(key string, examples []*yaml.Node) (comment string, values []*yaml.Node) {
	for _, mapping := range examples {
		for pair := range slices.Chunk(mapping.Content, 2) {
			if pair[0].Value != key {
				continue
			}
			if mapping.Style != yaml.FlowStyle {
				comment = cmp.Or(comment, strings.TrimPrefix(cmp.Or(pair[1].LineComment, pair[0].LineComment), "# "), s.above(pair[0].Line))
			}
			if pair[1].Kind == yaml.SequenceNode {
				values = append(values, pair[1].Content...)
			} else {
				values = append(values, pair[1])
			}
		}
	}
	return comment, values
}

// above joins the comment lines directly above a line.
func (s sampleComments) above(line int) string {
	var comment []string
	for _, text := range slices.Backward(s.lines[:line-1]) {
		text, isComment := strings.CutPrefix(strings.TrimSpace(text), "# ")
		if !isComment {
			break
		}
		comment = slices.Insert(comment, 0, text)
	}
	return strings.Join(comment, " ")
}
