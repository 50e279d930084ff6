package httpapi

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/internal/system/buildinfo"
)

var tags = []*huma.Tag{
	{Name: "send", Description: "Enqueue messages"},
	{Name: "receive", Description: "Receive messages under a lock, and settle them"},
	{Name: "jobs", Description: "Start, await, cancel and work the jobs of a job queue"},
	{Name: "dialogs", Description: "Conversations between services, their timers, and request-reply calls"},
	{Name: "queues", Description: "Queues, topics and subscriptions"},
	{Name: "messages", Description: "Inspect and repair waiting messages"},
	{Name: "dead letters", Description: "Search, edit and resubmit dead letters"},
	{Name: "sessions", Description: "Sessions and their state"},
	{Name: "definitions", Description: "Apply definitions, and control schedules"},
	{Name: "plugins", Description: "Deploy, configure, roll back and delete plugins"},
	{Name: "diagnosis", Description: "Hosts, traces and audits"},
	{Name: "events", Description: "What happened to queues, hosts and definitions"},
	{Name: "webhooks", Description: "Signed deliveries from other services"},
}

func humaConfig() huma.Config {
	schemas := huma.NewMapRegistry("#/components/schemas/", huma.DefaultSchemaNamer)
	schemas.RegisterTypeAlias(reflect.TypeFor[api.Time](), reflect.TypeFor[timestampSchema]())
	schemas.RegisterTypeAlias(reflect.TypeFor[api.Event](), reflect.TypeFor[event]())
	return huma.Config{
		OpenAPI: &huma.OpenAPI{
			Info: &huma.Info{
				Title: "Parley", Version: buildinfo.Current().Version,
				Description: "Send, receive and operate one namespace. In a path, write a slash in a name as %2F. Responses may gain fields.",
			},
			Servers: []*huma.Server{{URL: "/"}},
			Tags:    tags,
			Components: &huma.Components{Schemas: schemas, SecuritySchemes: map[string]*huma.SecurityScheme{
				"token": {Type: "http", Scheme: "bearer", Description: "From parley token create"},
			}},
		},
		Formats:                      map[string]huma.Format{"application/json": jsonFormat, "json": jsonFormat},
		DefaultFormat:                "application/json",
		RejectUnknownQueryParameters: true, // a misspelled dry_run must not run
		Transformers:                 []huma.Transformer{ownErrors},
	}
}

var jsonFormat = huma.Format{
	Marshal:   func(w io.Writer, v any) error { return json.NewEncoder(w).Encode(v) },
	Unmarshal: json.Unmarshal,
}

// timestampSchema documents api.Time.
type timestampSchema struct{}

// Schema implements huma.SchemaProvider.
func (timestampSchema) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, Format: "date-time", Nullable: true}
}

// event documents api.Event, whose further fields depend on its type.
type event struct {
	_     struct{}        `additionalProperties:"true"`
	Type  string          `json:"type"`
	Queue string          `json:"queue,omitempty"`
	Time  timestampSchema `json:"time"`
	ID    string          `json:"id"`
}

var (
	binarySchema = &huma.Schema{Type: huma.TypeString, Format: "binary"}
	pathSegment  = regexp.MustCompile(`\{(\w+)\}`)
)

var pathSegments = map[string]string{
	"queue":           "A queue, TOPIC/Subscriptions/NAME, or either followed by /$DeadLetterQueue or /$Transfer/$DeadLetterQueue",
	"topic":           "A topic",
	"sequence_number": "The message's sequence number",
	"lock_token":      "The lock_token of a received message",
	"handle":          "The conversation_handle of one side",
	"session":         "A session id",
	"key":             "A key of the session's state",
	"action":          "The id of a bulk action",
	"job":             "The name of a resubmit job",
	"job_id":          "The id of a job, percent-encoded",
	"kind":            "message_type, contract, service, priority, notification or schedule",
	"name":            "Its name",
	"plugin":          "The name of a plugin",
	"id":              "A message id or a trace id",
}

func pathParameters(path string) (params []*huma.Param) {
	for _, m := range pathSegment.FindAllStringSubmatch(path, -1) {
		schema := &huma.Schema{Type: huma.TypeString}
		if m[1] == "sequence_number" {
			schema = &huma.Schema{Type: huma.TypeInteger, Format: "int64"}
		}
		params = append(params, &huma.Param{Name: m[1], In: "path", Required: true, Description: pathSegments[m[1]], Schema: schema})
	}
	return params
}

func headerParameter(name, description string) *huma.Param {
	return &huma.Param{Name: name, In: "header", Description: description, Schema: &huma.Schema{Type: huma.TypeString}}
}

func schemaOf[T any](h *Handler) *huma.Schema {
	return h.api.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[T](), true, "")
}

func (h *Handler) operationOf(rt *route) *huma.Operation {
	item := h.api.OpenAPI().Paths[rt.path]
	return map[string]*huma.Operation{
		http.MethodGet: item.Get, http.MethodPost: item.Post, http.MethodPut: item.Put, http.MethodPatch: item.Patch, http.MethodDelete: item.Delete,
	}[rt.method]
}

// document adds what huma cannot derive from a route's types.
func (h *Handler) document(rt *route) {
	op := h.operationOf(rt)
	op.Parameters = append(op.Parameters, rt.headers...)
	rt.parameters = op.Parameters
	if rt.rawBody != nil {
		op.RequestBody = &huma.RequestBody{Content: map[string]*huma.MediaType{}}
		for mediaType, schema := range rt.rawBody {
			op.RequestBody.Content[mediaType] = &huma.MediaType{Schema: schema}
		}
	}
	success := op.Responses[strconv.Itoa(op.DefaultStatus)]
	for status, description := range rt.also {
		response := &huma.Response{Description: description}
		if status != http.StatusNoContent {
			response.Content = success.Content
		}
		op.Responses[strconv.Itoa(status)] = response
	}
	delete(op.Responses, "default")
	problems := map[string]*huma.MediaType{problemMediaType: {Schema: schemaOf[problem](h)}}
	op.Responses["4XX"] = &huma.Response{Description: "The request was rejected", Content: problems}
	op.Responses["5XX"] = &huma.Response{Description: "The request failed. After 503, retry; after 504, its outcome is unknown", Content: problems}
	documentAccess(op, rt)
}

func documentAccess(op *huma.Operation, rt *route) {
	if op.Description = rt.description; rt.scope == scopeSignature {
		op.Security = []map[string][]string{}
		return
	}
	var roles []string
	for _, role := range api.Roles() {
		isAlsoAdmitted := rt.orOwner && role == api.RoleSend || rt.orOperator && role == api.RoleOperate || rt.scope == scopePlugin && role == api.RoleDeploy
		if rt.scope == scopeToken || role.Allows(rt.need) || isAlsoAdmitted {
			roles = append(roles, string(role))
		}
	}
	op.Security = []map[string][]string{{"token": {}}}
	op.Extensions = map[string]any{"x-roles": roles, "x-scope": rt.scope}
	access := "Needs the role " + strings.Join(roles, " or ")
	if rt.scope == scopeNamespace {
		access += ", and an unscoped token"
	}
	if rt.scope == scopePlugin {
		access += ", and a token without entities. A deploy token reaches only its plugins"
	}
	if rt.orOwner {
		access += ". A send token finds only the jobs and messages that it sent"
	}
	op.Description = strings.TrimSpace(op.Description + "\n\n" + access + ".")
}

// openAPI returns the OpenAPI document.
func (h *Handler) openAPI() ([]byte, error) {
	spec := h.api.OpenAPI()
	registry := spec.Components.Schemas
	// The schemas are copied, because huma goes on validating requests by its own.
	schemas := map[string]*huma.Schema{}
	for name, schema := range registry.Map() {
		t := registry.TypeFromRef("#/components/schemas/" + name)
		switch {
		case strings.HasPrefix(t.PkgPath(), reflect.TypeFor[huma.Schema]().PkgPath()): // huma's errors, which ownErrors replaces
		case strings.HasSuffix(name, "Request"), strings.HasSuffix(name, "Input"), name == "Filter":
			schemas[name] = schema
		default:
			schemas[name] = responseSchema(schema, t)
		}
	}
	text, err := json.Marshal(spec)
	if err != nil {
		return nil, err
	}
	var document map[string]any
	if err := json.Unmarshal(text, &document); err != nil {
		return nil, err
	}
	document["components"].(map[string]any)["schemas"] = schemas
	return json.MarshalIndent(document, "", " ")
}

// responseSchema corrects huma's schema of t: responses may gain fields, a pointer to a struct may be null, and the fields of an embedded
// pointer may be absent.
func responseSchema(derived *huma.Schema, t reflect.Type) *huma.Schema {
	s := *derived
	if s.AdditionalProperties == false {
		s.AdditionalProperties = nil
	}
	s.Properties, s.Required = maps.Clone(s.Properties), slices.Clone(s.Required)
	var visit func(t reflect.Type, optional bool)
	visit = func(t reflect.Type, optional bool) {
		for f := range t.Fields() {
			name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
			pointer := f.Type.Kind() == reflect.Pointer
			switch {
			case f.Anonymous && name == "" && pointer:
				visit(f.Type.Elem(), true)
			case f.Anonymous && name == "":
				visit(f.Type, optional)
			case pointer && options == "" && s.Properties[name] != nil && s.Properties[name].Ref != "":
				s.Properties[name] = &huma.Schema{OneOf: []*huma.Schema{s.Properties[name], {Type: "null"}}}
			}
			if optional {
				s.Required = slices.DeleteFunc(s.Required, func(required string) bool { return required == name })
			}
		}
	}
	visit(t, false)
	return &s
}

func (c *call) writeDocument(document []byte, err error) {
	if err != nil {
		c.fail(err)
		return
	}
	c.Header().Set("Content-Type", "application/json")
	_, _ = c.Write(document)
}
