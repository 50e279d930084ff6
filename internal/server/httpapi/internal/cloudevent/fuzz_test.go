package cloudevent

import (
	"net/http"
	"testing"
)

func FuzzParse(f *testing.F) {
	const event = `{"specversion":"1.0","source":"s","type":"t","id":"1","data":"x","datacontenttype":"text/plain","n":1}`
	f.Add(Structured, event)
	f.Add(Batch, "["+event+",null]")
	f.Fuzz(func(t *testing.T, contentType, body string) {
		messages, err := Parse(http.Header{"Content-Type": {contentType}}, []byte(body), 10, 1000)
		for i := 0; err == nil && i < len(messages); i++ {
			if p := messages[i].Properties; p["ce_id"] == "" || p["ce_source"] == "" || p["event"] == "" {
				t.Errorf("accepted an event with the properties %v", p)
			}
		}
	})
}
