package config

import (
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ReadText is ReadFile for text that an editor or a shell has saved. A byte order mark is dropped, and UTF-16 with one becomes UTF-8.
// Without a mark the bytes stay as they are.
func ReadText(path string, limit int) ([]byte, error) {
	data, err := ReadFile(path, limit)
	if err != nil {
		return nil, err
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	return text, err
}
