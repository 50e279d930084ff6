package config

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"parley/internal/text/near"
)

// Environment names an entry of a file's environments, whose keys override the rest of the file. "" selects none.
type Environment string

const environmentsKey = "environments"

var environmentName = regexp.MustCompile(`^[\pL\pN][\pL\pN._-]*$`) // a count would take megabytes to compile, in every command

const maxEnvironmentName = 64 // characters

// selectEnvironment replaces f's document with the merge of its top level and f.Environment. It merges nodes, so that errors keep their lines.
// The keys and types of every environment are checked, so that a typo for production already fails in development.
func (f *File) selectEnvironment() error {
	d := &decoder{name: f.name}
	top, environments, err := d.splitEnvironments(f.root)
	if err != nil {
		return err
	}
	line := f.Line(environmentsKey)
	f.root = top
	for _, e := range environments {
		f.Environments = append(f.Environments, e.name)
		merged, err := d.environment(top, e)
		if err != nil {
			return err
		}
		if e.name == f.Environment && unaliased(e.value).Tag == "!!null" {
			return d.wrong(e.key, "environment %s is blank, so it has the namespace and Redis of the top level; write %[1]s: {} if that is intended", e.name)
		}
		if e.name == f.Environment {
			f.root = merged
		}
	}
	f.slips = d.slips
	switch {
	case f.Environment == "" || slices.Contains(f.Environments, f.Environment):
		return nil
	case len(environments) > 0:
		return refuse(f.name, line, "unknown environment %q; %s", f.Environment, near.Hint(f.Environment, f.Environments, "the file has "+strings.Join(f.Environments, ", ")))
	case f.remote: // the host chose it, and not the document's author
		return nil
	}
	return refuse(f.name, line, "unknown environment %q: the file has none; add environments: {%[1]s: {}}, or select none", f.Environment)
}

// splitEnvironments returns root without its key environments, and the entries of that.
func (d *decoder) splitEnvironments(root *yaml.Node) (top *yaml.Node, environments []pair, err error) {
	if root == nil || child(root, environmentsKey) == nil {
		return root, nil, nil
	}
	pairs, err := d.pairs(root, "the file")
	if err != nil {
		return nil, nil, err
	}
	top = withPairs(root, slices.DeleteFunc(pairs, func(p pair) bool { return p.name == environmentsKey }))
	if err := d.checkTypes(top, "the file"); err != nil {
		return nil, nil, err
	}
	all, err := d.behind(child(root, environmentsKey), environmentsKey)
	if err != nil || all.Tag == "!!null" {
		return top, nil, err
	}
	environments, err = d.pairs(all, environmentsKey)
	if len(environments) > maxEnvironments {
		return nil, nil, d.wrong(all, "a file can have at most %d environments; split it", maxEnvironments)
	}
	return top, environments, err
}

// maxEnvironments bounds the work of merging each with the whole file.
const maxEnvironments = 100

func (d *decoder) checkTypes(n *yaml.Node, key string) error {
	if err := typeTwice(d.name, n); err != nil {
		return err
	}
	return d.value(n, reflect.ValueOf(new(File)).Elem(), key)
}

// environment returns top with the overrides of e.
func (d *decoder) environment(top *yaml.Node, e pair) (*yaml.Node, error) {
	if !environmentName.MatchString(e.name) || utf8.RuneCountInString(e.name) > maxEnvironmentName {
		return nil, d.wrong(e.key, "the name of an environment has up to 64 letters, digits, dots, dashes and underscores, got %q", e.name)
	}
	if nested := child(e.value, environmentsKey); nested != nil {
		return nil, d.wrong(nested, "environments cannot be nested; to share keys, use an anchor (&name) and a merge (<<: *name)")
	}
	key := "environment " + e.name
	d.merging = e.name
	if err := d.checkTypes(e.value, key); err != nil || unaliased(e.value).Tag == "!!null" {
		return top, err
	}
	return d.override(top, e.value, key)
}

// override merges two values that checkTypes has accepted, and changes neither.
func (d *decoder) override(base, over *yaml.Node, key string) (*yaml.Node, error) {
	base, over = unaliased(base), unaliased(over)
	hasNamedEntries := base.Kind == yaml.SequenceNode && len(base.Content) > 0 && d.nameOf(base.Content[0]) != ""
	switch {
	case base.Tag == "!!null":
		return over, nil
	case over.Tag == "!!null" && d.merging == "":
		return nil, d.wrong(over, "%s is empty, but a plan cannot remove what its template has; leave the key out, or give it a value", key)
	case over.Tag == "!!null" || hasNamedEntries && len(over.Content) == 0: // it could mean "keep" or "remove"
		return nil, d.wrong(over, "%s is empty, but an environment cannot remove what the top level has; leave the key out, or move its value to the environments that need it", key)
	case hasNamedEntries:
		return d.overrideEntries(base, over, key)
	case key == "event_notifications" && len(over.Content) > 0:
		return d.overrideNotifications(base, over), nil
	case base.Kind == yaml.MappingNode:
		return d.overrideKeys(base, over, key)
	}
	return over, nil
}

func (d *decoder) overrideKeys(base, over *yaml.Node, key string) (*yaml.Node, error) {
	merged, err := d.pairs(base, key)
	if err != nil {
		return nil, err
	}
	overrides, err := d.pairs(over, key)
	if err != nil {
		return nil, err
	}
	index := map[string]int{}
	for i, p := range merged {
		index[p.name] = i
	}
	for _, p := range overrides {
		if i, isInBase := index[p.name]; !isInBase {
			merged = append(merged, p)
		} else if merged[i].value, err = d.override(merged[i].value, p.value, p.name); err != nil {
			return nil, err
		}
	}
	return withPairs(over, merged), nil
}

func (d *decoder) overrideEntries(base, over *yaml.Node, key string) (_ *yaml.Node, err error) {
	merged := *base
	merged.Content = slices.Clone(base.Content)
	index := map[string]int{}
	names := make([]string, len(base.Content))
	for i, entry := range base.Content {
		names[i] = d.nameOf(entry)
		index[names[i]] = i
	}
	for _, entry := range over.Content {
		name := d.nameOf(entry)
		if i, isInBase := index[name]; !isInBase {
			merged.Content = append(merged.Content, entry)
			d.warnOfSlip(entry, names, key)
		} else if merged.Content[i], err = d.override(base.Content[i], entry, key); err != nil {
			return nil, err
		}
		delete(index, name) // a second entry of that name is appended, and then rejected as a duplicate
	}
	return &merged, nil
}

// overrideNotifications replaces those of the same event and queue, and keeps the others.
func (d *decoder) overrideNotifications(base, over *yaml.Node) *yaml.Node {
	subject := func(n *yaml.Node) [2]string { return [2]string{d.valueOf(n, "event"), d.valueOf(n, "queue")} }
	isOverridden := map[[2]string]bool{}
	for _, entry := range over.Content {
		isOverridden[subject(entry)] = true
	}
	merged := *base
	merged.Content = append(slices.DeleteFunc(slices.Clone(base.Content), func(n *yaml.Node) bool { return isOverridden[subject(n)] }), over.Content...)
	return &merged
}

// warnOfSlip notes an added entry whose name may be meant for one of the top level, which would then lack its overrides.
func (d *decoder) warnOfSlip(entry *yaml.Node, names []string, key string) {
	name := d.nameOf(entry)
	if at := slices.IndexFunc(names, func(other string) bool { return isSlip(name, other) }); at >= 0 {
		d.slips = append(d.slips, fmt.Sprintf("%s:%d: environment %s adds %q to %s, beside %q; correct the name if it should override that",
			d.name, entry.Line, d.merging, name, key, names[at]))
	}
}

// isSlip reports whether two names differ only in case or by one letter more. Names such as mail-a, mail-b and mail-b2 differ on purpose.
func isSlip(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	if len(b) != len(a)+1 {
		return a != b && strings.EqualFold(a, b)
	}
	at := 0
	for at < len(a) && a[at] == b[at] {
		at++
	}
	return a[at:] == b[at+1:] && !unicode.IsDigit(rune(b[at]))
}

// nameOf returns the name of a list's entry, or "".
func (d *decoder) nameOf(entry *yaml.Node) string { return d.valueOf(entry, "name") }

func (d *decoder) valueOf(entry *yaml.Node, key string) string {
	pairs, _ := d.pairs(unaliased(entry), "") // a scalar has none
	for _, p := range pairs {
		if p.name == key {
			return unaliased(p.value).Value
		}
	}
	return ""
}

func unaliased(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// withPairs returns a copy of mapping that has pairs.
func withPairs(mapping *yaml.Node, pairs []pair) *yaml.Node {
	result := *mapping
	result.Content = nil
	for _, p := range pairs {
		result.Content = append(result.Content, p.key, p.value)
	}
	return &result
}
