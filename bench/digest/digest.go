// Package digest is ordinary work for a handler, which runs both in the sandbox and natively. guests/digest-ts does the same.
package digest

import (
	"encoding/json"
	"errors"
	"strings"
)

// Of decodes a webhook, drops its URLs and encodes the rest.
func Of(body []byte) error {
	var hook any
	if err := json.Unmarshal(body, &hook); err != nil {
		return err
	}
	dropURLs(hook)
	short, err := json.Marshal(hook)
	if err == nil && len(short) >= len(body) {
		return errors.New("the digest is no shorter")
	}
	return err
}

func dropURLs(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			dropURLs(item)
		}
	case map[string]any:
		for name, member := range value {
			if strings.HasSuffix(name, "url") {
				delete(value, name)
			} else {
				dropURLs(member)
			}
		}
	}
}
