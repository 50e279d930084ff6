package cases

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"parley/broker"
	"parley/internal/config"
)

// Update returns the file's text with the actual results as the expected ones, for each step of results that failed or
// had no want. An existing want keeps only the keys that it had, plus those that a different outcome needs. The rest of
// the file is unchanged.
func (f *File) Update(results []*Result) ([]byte, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(f.data, &root); err != nil {
		return nil, f.doc.Refuse(err)
	}
	lines := bytes.SplitAfter(f.data, []byte("\n"))
	for _, r := range slices.Backward(results) { // from the end, so that line numbers stay true
		i := slices.IndexFunc(f.Cases, func(c Case) bool { return c.Name == r.Case.Name })
		for j := range slices.Backward(r.Steps) {
			want := r.Case.Steps[j].Want
			fails := slices.ContainsFunc(r.Differences, func(d Difference) bool { return d.Step == j+1 })
			if want != nil && !fails {
				continue
			}
			step := child(child(child(child(root.Content[0], "cases"), i), "steps"), j)
			if step != nil && step.Style&yaml.FlowStyle != 0 && !fails {
				continue // a flow-style step cannot take a want, and this one passes
			}
			if step == nil || step.Style&yaml.FlowStyle != 0 {
				return nil, f.doc.Refuse(errors.New("cannot update a step in flow style ({ }): write it in block style"), "cases", i, "steps", j)
			}
			text, err := Text(map[string]any{"want": r.Steps[j].keys(want)})
			if err != nil {
				return nil, err
			}
			lines = replaceKey(lines, step, "want", text)
		}
	}
	text := bytes.Join(lines, nil)
	if _, err := Parse(f.path, text); err != nil { // better no update than a broken file
		return nil, broker.ErrInvalid.With("%s cannot be updated, since a string or list in it is indented less than its key: indent it, and try again (%v)", f.path, err)
	}
	return text, nil
}

// keys returns the fields of w to write for a step whose previous want was old.
func (w *Want) keys(old *Want) *Want {
	n := *w
	n.SetResult([]byte(w.Result))
	if len(n.Logs) == 0 || old != nil && old.Logs == nil {
		n.Logs = nil
	}
	if old == nil || old.Attributes == nil {
		n.Attributes = nil
	}
	if old == nil || old.Spans == nil {
		n.Spans = nil
	}
	if old == nil || cmp.Or(old.Outcome, Committed) != w.Outcome {
		return &n
	}
	if old.Effects == nil {
		n.Effects = nil
	}
	if old.State == nil && old.StateBase64 == nil {
		n.State, n.StateBase64 = nil, nil
	}
	n.LastError, n.Reason, n.Description = kept(old.LastError, w.LastError), kept(old.Reason, w.Reason), kept(old.Description, w.Description)
	if old.Timeline == nil {
		n.Timeline = nil
	}
	n.WaitsFor = kept(old.WaitsFor, w.WaitsFor)
	if old.Result == "" && old.ResultBase64 == nil {
		n.SetResult(nil)
	}
	if old.RetryAfter == nil {
		n.RetryAfter = (*config.Duration)(nil)
	}
	return &n
}

// kept returns old if it is empty or still matches now, else now.
func kept(old, now string) string {
	if old == "" || matches(old, now) {
		return old
	}
	return now
}

// child is the value of a key or at an index of n, nil when there is none.
func child(n *yaml.Node, step any) *yaml.Node {
	if n != nil && n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	switch step := step.(type) {
	case string:
		for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
			if n.Content[i].Value == step {
				return n.Content[i+1]
			}
		}
	case int:
		if n != nil && n.Kind == yaml.SequenceNode && step < len(n.Content) {
			return n.Content[step]
		}
	}
	return nil
}

// replaceKey replaces key and its value in a block mapping with text, which begins with key. If the key is absent, it
// appends text after the last key.
func replaceKey(lines [][]byte, mapping *yaml.Node, key string, text []byte) [][]byte {
	last := mapping.Content[len(mapping.Content)-2]
	from, indent := endOf(lines, last), strings.Repeat(" ", last.Column-1)
	to, start := from, indent
	for i := 0; i < len(mapping.Content); i += 2 {
		if k := mapping.Content[i]; k.Value == key {
			from, to = k.Line-1, endOf(lines, k)
			start = string(lines[from][:k.Column-1]) // it may begin an entry of a list
		}
	}
	var written [][]byte
	for line := range bytes.Lines(text) {
		if len(bytes.TrimSpace(line)) > 0 {
			line = append([]byte(start), line...)
		}
		written, start = append(written, line), indent
	}
	if from > 0 && !bytes.HasSuffix(lines[from-1], []byte("\n")) { // the file has no final newline
		lines[from-1] = append(slices.Clone(lines[from-1]), '\n')
	}
	return slices.Concat(lines[:from], written, lines[to:])
}

// endOf returns the index of the first line after key's value. The value's lines are indented further, unless they
// close a bracket. Less indented comments belong to it if more of the value follows.
func endOf(lines [][]byte, key *yaml.Node) int {
	end := key.Line
	for i := key.Line; i < len(lines); i++ {
		text := bytes.TrimLeft(lines[i], " ")
		indent := len(lines[i]) - len(text)
		switch {
		case len(bytes.TrimSpace(text)) == 0, indent < key.Column && text[0] == '#':
			continue
		case indent >= key.Column, bytes.ContainsAny(text[:1], "]}"):
		case indent == key.Column-1 && bytes.HasPrefix(text, []byte("- ")): // a list may have the same indentation as its key
		default:
			return end
		}
		end = i + 1
	}
	return end
}
