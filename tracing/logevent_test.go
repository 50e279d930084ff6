package tracing

import (
	"strings"
	"testing"

	"parley/internal/model"
)

func TestTheFieldsOfALineAreAttributesOfItsEvent(t *testing.T) {
	event := logEvent(&model.LogLine{Stream: "stdout", Text: `{"level":"error","msg":"no stock","order":17,"log.stream":"other"}`})
	var got []string
	for _, a := range event.Attributes {
		got = append(got, string(a.Key)+" "+a.Value.Type().String()+" "+a.Value.String())
	}
	const want = "log.message STRING no stock, log.severity STRING ERROR, log.stream STRING stdout, order INT64 17, fields.log.stream STRING other"
	if strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}
