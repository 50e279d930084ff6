package tracing

import (
	"net/http"
	"slices"
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"parley/internal/model"
)

// knownMethods keep span names few: a handler can send any word as a method.
var knownMethods = []string{
	http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions, http.MethodTrace,
}

// emitCall makes the client span of an HTTP call, with the id that the server saw in traceparent.
func emitCall(parent *span, c *model.HTTPCall) {
	method, name := c.Method, c.Method
	if !slices.Contains(knownMethods, method) {
		method, name = "_OTHER", "HTTP"
	}
	attributes := []attribute.KeyValue{
		attr.Method.String(method), attr.Scheme.String(c.Scheme), attr.Server.String(clean(c.Host)), attr.Port.Int(c.Port),
	}
	if c.Path != "" {
		attributes = append(attributes, attr.Path.String(clean(c.Path)))
	}
	errorType := c.ErrorType
	if c.Status != 0 {
		attributes = append(attributes, attr.HTTPStatus.Int(c.Status))
	}
	if c.Status >= http.StatusBadRequest {
		errorType = strconv.Itoa(c.Status)
	}
	if errorType != "" { // not the status Error: a retry may cure it, and only terminal outcomes mark a trace
		attributes = append(attributes, attr.ErrorType.String(errorType))
	}
	parent.below(name, trace.SpanKindClient, c.SpanID, c.Start, c.End, attributes...).export()
}

// emitStatement makes the client span of an SQL statement. Its parameter values are never recorded.
func emitStatement(parent *span, c *model.SQLCall) {
	verb := model.SQLVerb(c.Text)
	attributes := []attribute.KeyValue{
		attr.DBSystem.String("postgresql"), attr.Database.String(c.Database), attr.DBOperation.String(verb), attr.DBQuery.String(clean(c.Text)),
	}
	if c.State != "" {
		attributes = append(attributes, attr.DBStatus.String(c.State), attr.ErrorType.String(c.State))
	}
	parent.below(verb+" "+c.Database, trace.SpanKindClient, randomIDs().span, c.Start, c.End, attributes...).export()
}
