package cli

import (
	"fmt"
	"testing"
)

func TestNDJSONWithCRLineEndsNamesThem(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	s.refused(2, []string{"send", "q", "--from-ndjson", writeFile(t, "a.ndjson", "{\"body\":\"a\"}\r{\"body\":\"b\"}\r")}, "CR alone")
	s.wantCount("q", "total", 0)
}

func TestASchemaInAnotherEncodingNamesIt(t *testing.T) {
	t.Parallel()
	const schema = `<?xml version="1.0" encoding=%q?><schema xmlns="http://www.w3.org/2001/XMLSchema"><element name="%s"/></schema>`
	wide := []byte{0xff, 0xfe}
	for _, b := range fmt.Appendf(nil, schema, "UTF-16", "a") {
		wide = append(wide, b, 0)
	}
	for cause, text := range map[string]string{"UTF-16": string(wide), "0xFC": fmt.Sprintf(schema, "ISO-8859-1", "\xfc")} {
		file := fmt.Sprintf("message_types: [{name: t, validation: valid_xml, schemas: [%q]}]", writeFile(t, "a.xsd", text))
		newCLI(t).refused(2, []string{"apply", "-f", writeFile(t, "a.yaml", file)}, cause, "convert the document to UTF-8")
	}
}
