package wordmatch

import (
	"bytes"
	"encoding/json"
)

// UnescapedStrings returns the strings that JSON has escaped, so that "José" finds "Jos\u00e9".
func UnescapedStrings(body []byte) (found []string) {
	if bytes.IndexByte(body, '\\') < 0 {
		return nil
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
