package api

import (
	"encoding/json"
	"strings"
	"testing"
)

// The CLI and the console use ParseLiteral; batches and NDJSON use MessageInput.
func TestAnIntegerOutOfRangeIsNotRounded(t *testing.T) {
	t.Parallel()
	for _, number := range []string{"9223372036854775808", "-9223372036854775809", "1e999"} {
		_, literal := ParseLiteral(number)
		_, line := (&MessageInput{Properties: map[string]json.RawMessage{"n": json.RawMessage(number)}}).Outgoing()
		for _, err := range []error{literal, line} {
			if err == nil || !strings.Contains(err.Error(), "out of range") || !strings.Contains(err.Error(), "as a string") {
				t.Errorf("%s: got %v", number, err)
			}
		}
	}
}
