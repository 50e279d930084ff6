// Package packed stores data in the custom sections of a module, where its digest and signatures cover it: the manifest, and a plugin's files.
package packed

import (
	"bytes"
	"encoding/binary"
)

// header begins every core module.
const header = "\x00asm\x01\x00\x00\x00"

const customSectionID = 0

// Section returns the content of the last custom section of that name, as a part of module. It is nil if there is none.
func Section(module []byte, name string) (content []byte) {
	eachSection(module, name, func(_, named []byte) {
		if named != nil {
			content = named
		}
	})
	return content
}

// WithSection returns a copy of module in which content replaces the custom sections of that name. Nil content only removes them.
// It reports false if module is not a complete core module.
func WithSection(module []byte, name string, content []byte) ([]byte, bool) {
	out := make([]byte, 0, len(module)+len(name)+len(content)+2*binary.MaxVarintLen64)
	out = append(out, header...)
	complete := eachSection(module, name, func(section, named []byte) {
		if named == nil {
			out = append(out, section...)
		}
	})
	if !complete || content == nil {
		return out, complete
	}
	label := append(binary.AppendUvarint(nil, uint64(len(name))), name...)
	out = binary.AppendUvarint(append(out, customSectionID), uint64(len(label)+len(content)))
	return append(append(out, label...), content...), true
}

// eachSection visits every section. named is the content of a custom section of that name, and nil for any other.
func eachSection(module []byte, name string, visit func(section, named []byte)) (complete bool) {
	rest, isModule := bytes.CutPrefix(module, []byte(header))
	for isModule && len(rest) > 0 {
		body, after, ok := cutVector(rest[1:])
		if !ok {
			return false
		}
		label, content, _ := cutVector(body)
		if rest[0] != customSectionID || string(label) != name {
			content = nil
		}
		visit(rest[:len(rest)-len(after)], content)
		rest = after
	}
	return isModule
}

// cutVector splits off bytes that are preceded by their length.
func cutVector(data []byte) (vector, rest []byte, ok bool) {
	size, width := binary.Uvarint(data)
	if width <= 0 || size > uint64(len(data)-width) {
		return nil, nil, false
	}
	end := width + int(size)
	return data[width:end], data[end:], true
}
