package workflow

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func TestOnlySomeErrorsAreFailuresOfTheFarSide(t *testing.T) {
	for _, c := range []struct {
		code   string
		place  int64
		counts bool
	}{{"128", 1, true}, {"127", 1, true}, {"127", -1, false}, {"129", 1, false}, {"-8489", -1, false}, {"-8470", 1, false}} {
		body := `<Error xmlns="http://schemas.microsoft.com/SQL/ServiceBroker"><Code>` + c.code + `</Code><Description>why</Description></Error>`
		handle, _ := FarFailure(&model.Unit{Messages: []broker.Message{{Kind: broker.KindError, Conversation: "c", MessageSeq: c.place, Body: []byte(body)}}})
		if (handle != "") != c.counts {
			t.Errorf("%+v: got the handle %q", c, handle)
		}
	}
}
