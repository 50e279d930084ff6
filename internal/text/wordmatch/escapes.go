package wordmatch

import (
	"bytes"
	"encoding/json"
)

// DecodedStrings returns the texts of a body that its bytes do not show: all of it if it is UTF-16, and the strings that JSON has escaped,
// so that "José" finds "Jos\u00e9".
func DecodedStrings(body []byte) (found []string) {
	if text, _ := DecodeUTF16(body); text != "" {
		found, body = []string{text}, []byte(text)
	}
	if bytes.IndexByte(body, '\\') < 0 {
		return found
	}
	for tokens := json.NewDecoder(bytes.NewReader(body)); ; {
		from := tokens.InputOffset()
		token, err := tokens.Token()
		if err != nil {
			return found
		}
		if text, isString := token.(string); isString && bytes.IndexByte(body[from:tokens.InputOffset()], '\\') >= 0 {
			found = append(found, text)
		}
	}
}
