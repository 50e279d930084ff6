package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"parley/api"
)

// scope says how a token's scope applies to a route.
type scope string

const (
	scopeEntity     scope = "entity"      // it must cover the queue or topic in the path
	scopeEnqueue    scope = "enqueue"     // and everything that this forwards to
	scopeDeadLetter scope = "dead-letter" // and where this forwards its dead letters
	scopeDialog     scope = "dialog"      // it must cover the conversation in the path
	scopeNamespace  scope = "namespace"   // the token must be unscoped
	scopePlugin     scope = "plugin"      // the token must be unscoped, or have the role deploy for the plugin in the path
	scopeHandler    scope = "request"     // the use case filters its result, or checks the entities that the request names
	scopeToken      scope = "token"       // any valid token will do, whatever its role
	scopeSignature  scope = "signature"   // no token: the handler verifies a signature
	scopePublic     scope = "public"      // no token
)

// route is an operation with its access rule.
type route struct {
	id, summary, description string
	method, path, tag        string
	need                     api.Permission
	orOwner                  bool // the role send may also call it, on the jobs and messages that it sent
	orOperator               bool // the role operate may also call it, where the use case allows that
	scope                    scope
	status                   int            // on success; default 200
	waits                    bool           // it may stay open for long: it counts as a stream, and ends when its token is revoked
	streams                  bool           // its response is server-sent events
	upload                   bool           // its body is a plugin
	uploader                 api.Permission // for a role with this, its body may be one
	format                   format

	// rawBody documents a body that huma does not parse, by media type. The handler finds it in call.body.
	rawBody map[string]*huma.Schema
	headers []*huma.Param // documents request headers that the handler reads itself
	// also documents further successful statuses with the usual body, or with none for 204.
	also map[int]string

	selectingHeaders []string // see checkSelection

	parameters []*huma.Param // all of them, as documented
	mayBeBlank []string      // see checkSelection
}

func (rt *route) takesBody() bool { return rt.format == formatJSON || rt.rawBody != nil }

// group is the routes under one tag.
type group struct {
	*Handler
	tag string
}

// none is the input of a route without query parameters or a JSON body.
type none struct{}

// body is the input of a route with only a JSON body.
type body[T any] struct{ Body T }

// optionalBody is body for a JSON body that may be left out.
type optionalBody[T any] struct{ Body *T }

func (b *optionalBody[T]) value() T { return *cmp.Or(b.Body, new(T)) }

type output[T any] struct {
	Status int
	Body   T
}

// add registers a route. pattern is "METHOD /path".
func add[I, O any](g group, pattern string, rt route, handle func(ctx context.Context, c *call, in *I) (O, error)) {
	rt.mayBeBlank = blankParameters(reflect.TypeFor[I]())
	huma.Register(g.api, g.operation(pattern, &rt), func(ctx context.Context, in *I) (*output[O], error) {
		c := callOf(ctx)
		result, err := handle(ctx, c, in)
		if err != nil {
			return nil, c.problem(err)
		}
		c.recordIfAdministrative()
		return &output[O]{c.successStatus(), result}, nil
	})
	g.document(&rt)
	g.routeByID[rt.id] = &rt
}

// withSegment returns the handler of a use case that takes only one segment of the path.
func withSegment[O any](name string, useCase func(context.Context, string) (O, error)) func(context.Context, *call, *none) (O, error) {
	return func(ctx context.Context, c *call, _ *none) (O, error) { return useCase(ctx, c.param(name)) }
}

func (g group) operation(pattern string, rt *route) huma.Operation {
	rt.method, rt.path, _ = strings.Cut(pattern, " ")
	rt.tag = g.tag
	return huma.Operation{
		OperationID: rt.id, Summary: rt.summary, Method: rt.method, Path: rt.path, Tags: []string{rt.tag}, DefaultStatus: rt.status,
		Metadata: map[string]any{"route": rt}, Parameters: pathParameters(rt.path),
		MaxBodyBytes: -1, BodyReadTimeout: -1, // the guard has read the body
		SkipValidateParams: rt.scope == scopeSignature, // a sender may add its own query to the URL
	}
}

// adapter connects huma to the Handler's mux, with the guard in between.
type adapter struct{ *Handler }

// Handle implements huma.Adapter.
func (a adapter) Handle(op *huma.Operation, handle func(huma.Context)) {
	rt := op.Metadata["route"].(*route)
	if op.RequestBody != nil {
		rt.format = formatJSON
	}
	next := func(c *call) {
		r := c.r.WithContext(context.WithValue(c.ctx, callKey{}, c))
		if rt.format == formatJSON {
			// Tokens are never sent implicitly, so nothing is gained by rejecting curl's default media type.
			r.Header.Set("Content-Type", "application/json")
			r.Body = io.NopCloser(bytes.NewReader(c.body))
		}
		handle(humago.NewContext(op, r, c))
	}
	a.mount(op.Method+" "+op.Path, rt, next)
}
