package tracing

import (
	"errors"
	"log/slog"
	"regexp"
	"strings"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
)

// badVariable is how the exporters of log records begin an error about the value of a variable.
var badVariable = regexp.MustCompile(`^invalid (?:value for )?(OTEL_\w+|header)\b`)

// errHeaders replaces any error about headers, because they hold credentials.
var errHeaders = errors.New("OTEL_EXPORTER_OTLP_HEADERS and its per-signal variants must be comma-separated name=value pairs")

// hearLibrary redirects OpenTelemetry's diagnostics to the log. By default they go to standard error, in their own format and with the values of
// variables. The handler is process-wide, so the last call wins.
func (t *trouble) hearLibrary() {
	otel.SetLogger(logr.New(librarySink{t}))
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		if found := badVariable.FindStringSubmatch(err.Error()); found != nil {
			t.setting(found[1], err)
			return
		}
		t.say("telemetry error", err)
	}))
}

// setting warns once about a setting that the library cannot use. It does not use up the one line per minute that failed exports get.
func (t *trouble) setting(what string, err error) {
	if strings.Contains(strings.ToLower(what), "header") {
		what, err = "headers", errHeaders
	}
	if _, told := t.told.LoadOrStore(what, true); !told {
		t.log.Warn("OpenTelemetry cannot use a setting", slog.String("what", what), slog.Any("error", err))
	}
}

// librarySink is a logr.LogSink for errors only. It leaves out their attributes, which quote variables.
type librarySink struct{ t *trouble }

// Error, Init and the others implement logr.LogSink.
func (s librarySink) Error(err error, what string, _ ...any) { s.t.setting(what, err) }
func (s librarySink) Init(logr.RuntimeInfo)                  {}
func (s librarySink) Enabled(int) bool                       { return false }
func (s librarySink) Info(int, string, ...any)               {}
func (s librarySink) WithValues(...any) logr.LogSink         { return s }
func (s librarySink) WithName(string) logr.LogSink           { return s }
