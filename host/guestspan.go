package host

import (
	"time"

	"go.opentelemetry.io/otel/attribute"
)

// GuestSpan is a span a guest opened inside its attempt. Its texts are bounded, and have no secrets.
type GuestSpan struct {
	Name       string
	Start, End time.Time

	Parent     int // the earlier GuestSpan that contains it, from 1; 0: the handler's call
	Attributes []attribute.KeyValue
	Failed     bool   // its status is Error
	Error      string // the description of that status
}
