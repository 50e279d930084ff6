package api

import (
	"testing"

	"parley/broker"
)

func TestAnActionFindsAWholeWordBehindJSONEscapes(t *testing.T) {
	matcher, err := DeadLetterFilter{Text: "al@example.com", InBodies: true}.Compile()
	if err != nil {
		t.Fatal(err)
	}
	matcher.WholeWords = true
	for body, want := range map[string]bool{`"\u003cal@example.com\u003e"`: true, `"to\nal@example.com"`: true, `"to\nsal@example.com"`: false} {
		if got := matcher.MatchBody(&broker.Message{Body: []byte(body), Dead: &broker.DeadLetter{}}); got != want {
			t.Errorf("%s: got %v", body, got)
		}
	}
}
