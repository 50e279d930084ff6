package logline

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"unicode/utf8"
)

const asIs = "the line"

var lines = []struct{ line, level, message, fields string }{
	{`2026/01/02 03:04:05 INFO charged the card order=17 note="a b=c"`, "INFO", "charged the card", `[order=17 note=a b=c]`},
	{`2026/01/02 03:04:05.123456 main.go:12: ERROR+2 a=b is wrong req.id=7`, "ERROR+2", "a=b is wrong", `[req.id=7]`},
	{`time=2026-01-02T03:04:05Z level=DEBUG msg="cache miss" key=k1 empty=""`, "DEBUG", "cache miss", `[key=k1 empty=]`},
	{`{"time":"2026-01-02T03:04:05Z","level":"ERROR","msg":"no stock","n":2,"ok":false,"item":{"id":1}}`, "ERROR", "no stock", `[n=2 ok=false item={"id":1}]`},
	{`{"level":50,"time":1767323045000,"id":12345678901234567890,"share":0.5,"msg":"pino"}`, "ERROR", "pino", `[id=12345678901234567890 share=0.5]`},
	{`{"event":"structlog","level":"warning"}`, "WARN", "structlog", `[]`},
	{`{"severity":"NOTICE","event":"login","message":"Google's"}`, "INFO", "Google's", `[event=login]`},
	{`{"level":"error","order":17}`, "ERROR", asIs, `[]`},
	{`{"level":"error","msg":"cut","stack":"at a … (9000 bytes in all)`, "ERROR", asIs, `[]`},
	{`{"level":"error","msg":"more"} follows`, "ERROR", asIs, `[]`},
	{"ERROR many" + strings.Repeat(" k=v", maxFields+1), "ERROR", asIs, `[]`},
	{"ERROR long k=" + strings.Repeat("v", maxBytes), "ERROR", asIs, `[]`},

	{`2026/01/02 03:04:05 listening port=80`, "WARN", asIs, `[]`},
	{`the water is at level=error`, "WARN", asIs, `[]`},
	{`{"player":"ann","level":30}`, "WARN", asIs, `[]`},
	{`{"level":"gold","message":"welcome"}`, "WARN", asIs, `[]`},
	{`{`, "WARN", asIs, `[]`},
	{``, "WARN", asIs, `[]`},
}

func TestParse(t *testing.T) {
	for _, c := range lines {
		if c.message == asIs {
			c.message = c.line
		}
		got := Parse(int(slog.LevelWarn), c.line)
		if got.Level.String() != c.level || got.Message != c.message || fmt.Sprint(got.Fields) != c.fields {
			t.Errorf("%.100s: got %.200v, want %s %.100q %s", c.line, got, c.level, c.message, c.fields)
		}
	}
}

// FuzzParse gives it any line, and reads back what slog's own handlers make of that text.
func FuzzParse(f *testing.F) {
	for _, c := range lines {
		f.Add(c.line[:min(len(c.line), 200)])
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := Parse(0, text); got.Message == "" && text != "" {
			t.Errorf("the line is lost: %v", got)
		}
		if text == "" || len(text) > 1000 || !utf8.ValidString(text) {
			return
		}
		var out bytes.Buffer
		for _, handler := range []slog.Handler{slog.NewTextHandler(&out, nil), slog.NewJSONHandler(&out, nil)} {
			out.Reset()
			slog.New(handler).Error(text, "key", text)
			got := Parse(0, strings.TrimSuffix(out.String(), "\n"))
			if got.Level != slog.LevelError || got.Message != text || len(got.Fields) != 1 || got.Fields[0].Value.String() != text {
				t.Errorf("%.200s: got %.100v", &out, got)
			}
		}
	})
}
