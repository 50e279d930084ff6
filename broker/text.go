package broker

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode/utf8"
)

// fetchDefaultType is what fetch sends with any string, JSON included, so it says nothing about the body.
const fetchDefaultType = "text/plain;charset=UTF-8"

// IsAmbiguousText reports whether data is plain text that, without its content type, would be read as another JSON value, such as the number 12345,
// or as no value. Text that holds a JSON object or array always counts as JSON.
func IsAmbiguousText(contentType string, data []byte) bool {
	mediaType, _, _ := strings.Cut(contentType, ";")
	if !strings.EqualFold(strings.TrimSpace(mediaType), "text/plain") || contentType == fetchDefaultType {
		return false
	}
	if value := bytes.TrimSpace(data); len(value) > 0 && (value[0] == '{' || value[0] == '[') {
		return false
	}
	return len(data) == 0 || json.Valid(data) && utf8.Valid(data)
}
