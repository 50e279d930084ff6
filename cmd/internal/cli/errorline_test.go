package cli

import (
	"strings"
	"testing"
)

// TestErrorsOfTheCommandLineAreJSON: -o json holds wherever it stands, also when the flags are what is refused, and in the environment.
func TestErrorsOfTheCommandLineAreJSON(t *testing.T) {
	for _, tc := range []struct {
		line, code string
		exit       int
	}{
		{"-o json frobnicate", "InvalidValue", 2},
		{"queue show -o json", "InvalidValue", 2},
		{"queue frobnicate --output=json", "InvalidValue", 2},
		{"peek q --frobnicate -o json", "InvalidValue", 2},
		{"peek -ojson q --max x", "InvalidValue", 2},
		{"peek --output json q --max 0", "InvalidValue", 2},
		{"dialog end h --error 3 -o json", "ErrorTextMissing", 2},
		{"peek q -o json --redis redis://127.0.0.1:1", "BrokerUnreachable", 5},
	} {
		var out, errs safeBuffer
		args := strings.Fields(tc.line)
		code := run(t.Context(), args, &out, &errs, strings.NewReader(""))
		checkRefusal(t, result{code, out.String(), errs.String()}, tc.exit, args)
		if want := `{"error":{"code":"` + tc.code + `",`; !strings.HasPrefix(errs.String(), want) {
			t.Errorf("%s: got %s, want %s", tc.line, errs.String(), want)
		}
	}
	t.Setenv("PARLEY_OUTPUT", "json")
	for line, prefix := range map[string]string{"peek q --frobnicate": `{"error":`, "peek q --frobnicate -o table": "parley peek: "} {
		var out, errs safeBuffer
		if run(t.Context(), strings.Fields(line), &out, &errs, strings.NewReader("")); !strings.HasPrefix(errs.String(), prefix) {
			t.Errorf("%s: got %s, want %s", line, errs.String(), prefix)
		}
	}
}

// TestBytesHaveTwins: what is no text is whole in base64, and never told as another text.
func TestBytesHaveTwins(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.pipe("\xff\x00", "send", "hooks", "--prop", "text=ä", "--prop", "bytes=\xff\xfe")
	s.must("send", "hooks", "--body", "x")
	got := s.must("peek", "hooks").lines(t)
	if _, has := got[0]["body"]; has || got[0]["body_base64"] != "/wA=" || got[1]["body"] != "x" || got[1]["body_base64"] != "eA==" {
		t.Errorf("bodies are %v and %v", got[0], got[1])
	}
	text, bytes := got[0]["properties"].(map[string]any), got[0]["properties_base64"].(map[string]any)
	if len(text) != 1 || text["text"] != "ä" || len(bytes) != 1 || bytes["bytes"] != "//4=" {
		t.Errorf("properties are %v and %v", text, bytes)
	}
}
