package push

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// smallResults is a broker whose queue takes results of 100,000 bytes.
type smallResults struct{}

func (smallResults) NewHandle(string) (string, error) { return "", nil }

func (smallResults) CheckEffect(_ context.Context, _ *model.Unit, e *model.Effect) error {
	if len(e.Value) > 100_000 {
		return broker.ErrJobDataSize.With("raise max_message_size")
	}
	return nil
}

func TestTheResponseIsTheResultOfAJob(t *testing.T) {
	p, _ := pusher(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		size, _ := strconv.Atoi(string(body))
		_, _ = io.WriteString(w, strings.Repeat("x", size)+r.Header.Get("Authorization"))
	})
	run := func(size int, uid string) model.Settlement {
		inv := invocation(broker.Message{JobUID: uid, Body: []byte(strconv.Itoa(size))})
		inv.Effects = smallResults{}
		return p.Run(t.Context(), inv).Settlement
	}
	s := run(2*keptResponse, "uid")
	if s.Verdict != model.VerdictCommit || len(s.Effects) != 1 {
		t.Fatalf("got %+v", s)
	}
	if result := string(s.Effects[0].Value); !strings.HasPrefix(result, strings.Repeat("x", 2*keptResponse)+"Bearer ") || strings.Contains(result, token) {
		t.Errorf("the result has %d bytes and ends with %q", len(result), strings.TrimLeft(result, "x"))
	}
	for size, remedy := range map[int]string{100_001: "max_message_size", outbound.DefaultLimits.Response: "more than 4 MiB"} {
		if s := run(size, "uid"); s.Verdict != model.VerdictDeadLetter || s.Reason != "JobDataSizeExceeded" || !strings.Contains(s.Description, remedy) {
			t.Errorf("a response of %d bytes: %+v", size, s)
		}
		if s := run(size, ""); s.Verdict != model.VerdictCommit || s.Effects != nil {
			t.Errorf("a response of %d bytes to a plain message: %+v", size, s)
		}
	}
}
