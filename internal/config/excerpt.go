package config

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// Excerpt returns as YAML the parts of the file that paths lead to. A path has keys, names of entries and items of lists. "plugins" includes templates.
func (f *File) Excerpt(paths [][]string) string {
	root := (&decoder{name: f.name}).expanded(f.root)
	var all [][]string
	for _, path := range paths {
		all = append(all, path, []string{path[0], path[1], "name"})
	}
	keepOnly(root, all)
	text, _ := encode(root) // it has been parsed
	return string(text)
}

// keepOnly removes from n what no path leads to, and reports whether anything is left.
func keepOnly(n *yaml.Node, paths [][]string) bool {
	if slices.ContainsFunc(paths, func(path []string) bool { return len(path) == 0 }) {
		return true
	}
	size := 1
	if n.Kind == yaml.MappingNode {
		size = 2
	}
	var kept []*yaml.Node
	for item := range slices.Chunk(n.Content, size) {
		label := item[0].Value
		if name := child(item[0], "name"); name != nil {
			label = name.Value
		}
		var rests [][]string
		for _, path := range paths {
			if path[0] == label || path[0] == "plugins" && label == templatesKey {
				rests = append(rests, path[1:])
			}
		}
		if keepOnly(item[size-1], rests) {
			kept = append(kept, item...)
		}
	}
	n.Content = kept
	return kept != nil
}
