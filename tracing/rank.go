package tracing

import (
	"net/http"
	"time"

	"go.opentelemetry.io/otel/log"

	"parley/internal/model"
)

// rank orders telemetry by how much it would be missed. At a limit, the lowest is dropped first.
type rank int

// The ranks from rankQuick to rankSlowest are those of successes; see rankOfSuccess.
const (
	rankQuick   rank = 0
	rankSlowest rank = 5

	rankFailed   = rankSlowest + 1
	rankTerminal = rankSlowest + 2
	rankMarker   = rankSlowest + 3 // of a flush request, which is never dropped and overtakes nothing
)

// rankOfSuccess rises at 100 ms and at each fourfold of that, so that an outlier also outranks a handler that is always slow.
func rankOfSuccess(took time.Duration) rank {
	r := rankQuick
	for bound := 100 * time.Millisecond; took >= bound && r < rankSlowest; bound *= 4 {
		r++
	}
	return r
}

func (at *attempt) rank() rank {
	switch c := at.settled.Consequence; {
	case at.isTerminalFailure() || at.final():
		return rankTerminal
	case c != model.Released && (at.hasFailed || c != model.Committed && c != model.Deferred): // without its ending, a trace reads as failed
		return rankFailed
	case at.external:
		return rankOfSuccess(at.ended.Sub(at.start))
	}
	return rankOfSuccess(at.result.Elapsed)
}

func (ts *taskSpans) rank() (highest rank) {
	for i := range ts.report.Attempts {
		switch step := &ts.report.Attempts[i]; {
		case step.LastTry:
			return rankTerminal
		case step.Reason != "":
			highest = rankFailed
		default:
			highest = max(highest, rankOfSuccess(step.End.Sub(step.Start)))
		}
	}
	return highest
}

func (p *production) rank() rank {
	if p.err != nil {
		return rankFailed
	}
	return rankOfSuccess(p.end.Sub(p.start))
}

// rank ignores the duration, because the longest requests are polls and streams.
func (r *request) rank() rank {
	if r.status >= http.StatusInternalServerError {
		return rankFailed
	}
	return rankQuick
}

func rankOfRecord(severity log.Severity) rank {
	switch {
	case severity >= log.SeverityError:
		return rankTerminal
	case severity >= log.SeverityWarn:
		return rankFailed
	}
	return rankQuick
}
