package catalog

import (
	"encoding/json"
	"strings"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// TestStoredSchemaThatIsRefusedNow: a definition that an older version took does not lock everybody out of the namespace.
func TestStoredSchemaThatIsRefusedNow(t *testing.T) {
	entry := func(schema string) string {
		text, err := json.Marshal(broker.MessageType{Name: "//t", Validation: "json_schema", Schemas: [][]byte{[]byte(schema)}})
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	var d Directory
	if err := d.fill(1, record.Stamp(1, ""), map[string]string{"m///circle": entry(`{"$ref": "#"}`), "m///text": entry(`{"type": "string"}`)}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ typ, body, code, says string }{
		{"//text", `"a"`, "", ""},
		{"//text", `1`, "-8430", "got number, want string"},
		{"//circle", `"a"`, "-8430", "in a circle"},
	} {
		code, text, err := d.Now().invalid(t.Context(), c.typ, []byte(c.body), false)
		if err != nil || code != c.code || !strings.Contains(text, c.says) {
			t.Errorf("%s %s: got %q %q %v", c.typ, c.body, code, text, err)
		}
	}
}
