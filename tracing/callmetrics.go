package tracing

import (
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"parley/host"
	"parley/internal/model"
)

// callKey says which series of http.client.request.duration a call adds to.
type callKey struct {
	queue, plugin, method, host, errorType string
	port, status                           int
}

// statementKey says which series of db.client.operation.duration a statement adds to.
type statementKey struct{ queue, plugin, database, verb, state string }

// called records the durations of an attempt's HTTP calls and SQL statements, and the guest's own metrics.
func (m *metrics) called(queue, plugin string, res *host.Result) {
	if m == nil {
		return
	}
	if res.Telemetry != nil {
		m.guests.record(queue, plugin, res.Telemetry)
	}
	for i := range res.Calls {
		c := &res.Calls[i]
		m.callSeries(queue, plugin, c).record(c.End.Sub(c.Start), trace.SpanContext{}, c.End)
	}
	for i := range res.Statements {
		s := &res.Statements[i]
		m.statementSeries(queue, plugin, s).record(s.End.Sub(s.Start), trace.SpanContext{}, s.End)
	}
}

// MeasureOmitted records a statement that the attempt's result has no room for. The database calls it while the handler runs.
func (at *attempt) MeasureOmitted(s *model.SQLCall) { at.t.measureOmitted(at.queue, at.plugin, s) }

// MeasureOmitted is as for an attempt.
func (u *untraced) MeasureOmitted(s *model.SQLCall) {
	u.t.measureOmitted(u.told.Queue, u.told.Plugin, s)
}

func (t *Pipeline) measureOmitted(queue, plugin string, s *model.SQLCall) {
	t.omittedStatements.Add(1)
	if now, _ := t.statementTrouble.may(plugin); now && t.traces {
		t.opt.Log.Info("an attempt has more SQL statements than its trace keeps; the quickest are left out", slog.String("plugin", plugin))
	}
	if t.metrics != nil {
		t.metrics.statementSeries(queue, plugin, s).record(s.End.Sub(s.Start), trace.SpanContext{}, s.End)
	}
}

// callSeries bounds every label: the handler chooses the method and the destination, and the server the status.
func (m *metrics) callSeries(queue, plugin string, c *model.HTTPCall) *histogram {
	queue, plugin = m.groups.names(queue, plugin)
	k := callKey{queue: queue, plugin: plugin, method: c.Method, host: c.Host, errorType: c.ErrorType, port: c.Port, status: c.Status}
	if !slices.Contains(knownMethods, k.method) {
		k.method = "_OTHER"
	}
	if m.destinations.label(queue, net.JoinHostPort(c.Host, strconv.Itoa(c.Port))) == otherReason {
		k.host, k.port = otherReason, 0
	}
	if http.StatusText(k.status) == "" {
		k.status -= k.status % 100 // as RFC 9110 has clients treat an unknown status
	}
	if k.status >= http.StatusBadRequest {
		k.errorType = strconv.Itoa(k.status)
	}
	h, ok := m.found.Load(k)
	if !ok {
		labels := present(attr.Destination.String(label(queue)), attr.Plugin.String(label(plugin)), attr.Method.String(k.method),
			attr.Server.String(label(k.host)), attr.ErrorType.String(k.errorType))
		for _, number := range []attribute.KeyValue{attr.Port.Int(k.port), attr.HTTPStatus.Int(k.status)} {
			if number.Value.AsInt64() != 0 {
				labels = append(labels, number)
			}
		}
		h, _ = m.found.LoadOrStore(k, m.calls.of(labels...))
	}
	return h.(*histogram)
}

// statementSeries bounds the SQLSTATE, which a stored procedure can invent. model.CheckSQL bounds the verb.
func (m *metrics) statementSeries(queue, plugin string, s *model.SQLCall) *histogram {
	queue, plugin = m.groups.names(queue, plugin)
	k := statementKey{queue, plugin, s.Database, model.SQLVerb(s.Text), m.sqlStates.label(queue, s.State)}
	h, ok := m.found.Load(k)
	if !ok {
		h, _ = m.found.LoadOrStore(k, m.statements.of(present(attr.Destination.String(label(queue)), attr.Plugin.String(label(plugin)),
			attr.DBSystem.String("postgresql"), attr.Database.String(label(k.database)), attr.DBOperation.String(k.verb), attr.ErrorType.String(k.state))...))
	}
	return h.(*histogram)
}
