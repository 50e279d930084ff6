package cli

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model/convert"
)

// field is one field of what -o json prints.
type field struct{ object, name, kind string }

// fieldsIn are the fields of all types that source prints as JSON.
func fieldsIn(file *ast.File) []field {
	var all []field
	ast.Inspect(file, func(n ast.Node) bool {
		object, text := "", (*ast.StructType)(nil)
		switch n := n.(type) {
		case *ast.TypeSpec:
			object = n.Name.Name
			text, _ = n.Type.(*ast.StructType)
		case *ast.CompositeLit:
			text, _ = n.Type.(*ast.StructType)
		}
		if text == nil {
			return true
		}
		for _, f := range text.Fields.List {
			if f.Tag == nil {
				continue
			}
			tag, _ := strconv.Unquote(f.Tag.Value)
			if name, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ","); name != "" && name != "-" {
				all = append(all, field{object, name, fieldKind(f.Type)})
			}
		}
		return true
	})
	return all
}

// fieldKind is what a type is in JSON; null may stand for any of them.
func fieldKind(t ast.Expr) string {
	switch t := t.(type) {
	case *ast.StarExpr:
		return fieldKind(t.X)
	case *ast.ArrayType:
		if e, ok := t.Elt.(*ast.Ident); ok && e.Name == "byte" {
			return "base64"
		}
		return "array"
	case *ast.SelectorExpr:
		return fieldKind(t.Sel)
	case *ast.Ident:
		switch {
		case t.Name == "timestampText" || t.Name == "Time":
			return "time"
		case t.Name == "RawMessage":
			return "any"
		case t.Name == "Role" || t.Name == "JobStatus" || t.Name == "OutputType":
			return "string"
		case t.Name == "string" || t.Name == "instant" || t.Name == "bool":
			return map[string]string{"string": "string", "instant": "time", "bool": "boolean"}[t.Name]
		case regexp.MustCompile(`^(u?int|float)\d*$`).MatchString(t.Name):
			return "number"
		}
	}
	return "object"
}

// synonyms are names that somebody may choose for what has one already.
var synonyms = map[string]string{
	"queue_name": "queue", "service_name": "service", "far_service_name": "far_service", "target_service": "far_service", "plugin_name": "plugin",
	"host_name": "host", "contract_name": "contract", "type_name": "message_type", "message_type_name": "message_type", "seq": "sequence_number",
	"handle": "conversation_handle", "dialog": "conversation_handle", "conversation": "conversation_handle", "group": "conversation_group_id",
	"group_id": "conversation_group_id", "session": "session_id", "attempt": "delivery_count", "deliveries": "delivery_count", "rollbacks_count": "rollback_count",
	"expires": "expires_at", "expiry": "expires_at", "created": "created_time", "created_at": "created_time", "enqueued": "enqueued_time",
	"enqueued_at": "enqueued_time", "timestamp": "time", "size": "bytes", "body_b64": "body_base64", "in_transmission": "transmission", "dlq": "dead_letter",
}

// outputAttempt is no delivery count: it runs over all steps, and skips attempts that wrote nothing.
var outputAttempt = field{"JobOutput", "attempt", "number"}

// defined are the objects that may have a name alone: the command that lists them says of what.
var defined = []string{"definitionJSON", "Schedule", "Principal"}

// definedFields are the fields of definitions, which are the words of the file.
func definedFields() (all []field) {
	for _, d := range []broker.Definition{
		broker.MessageType{Name: "t"},
		broker.Contract{Name: "c", Messages: map[string]broker.Direction{}},
		broker.Service{Name: "s"},
		broker.PriorityRule{Name: "p"},
		broker.EventNotification{Event: "e", Queue: "q", To: "s"},
	} {
		j := convert.Definition(d)
		j["used_by"] = []string{}
		for name, v := range j {
			kind := map[reflect.Kind]string{reflect.String: "string", reflect.Int: "number", reflect.Slice: "array", reflect.Map: "object"}[reflect.TypeOf(v).Kind()]
			all = append(all, field{"definitionJSON", name, kind})
		}
	}
	return all
}

// wrongFields says which fields break the vocabulary: a name that stands for two kinds of values, a second name for what has one, and a name
// that is not in the table of the documents, or another there. The table is told as rows of name and kind.
func wrongFields(all []field, table map[string]string) (wrong []string) {
	used := map[string]bool{}
	for _, f := range all {
		used[f.name] = true
		described, known := table[f.name]
		kind := f.kind
		if kind == "string" && (described == "base64" || described == "duration") {
			kind = described
		}
		switch {
		case synonyms[f.name] != "" && f != outputAttempt:
			wrong = append(wrong, fmt.Sprintf("%s calls %q what is called %q elsewhere", f.object, f.name, synonyms[f.name]))
		case f.name == "name" && !slices.Contains(defined, f.object) && !slices.ContainsFunc(all, func(o field) bool { return o.object == f.object && o.name == "kind" }):
			wrong = append(wrong, f.object+` has a "name" without a "kind": say "queue", "service" and so on, whatever it is the name of`)
		case !known:
			wrong = append(wrong, fmt.Sprintf("the table of fields lacks: | `%s` | %s | what it is |", f.name, f.kind))
		case kind != described:
			wrong = append(wrong, fmt.Sprintf("%s has a %s as %q, which is a %s elsewhere: one name is one thing", f.object, f.kind, f.name, described))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(table)) {
		if !used[name] {
			wrong = append(wrong, fmt.Sprintf("no command prints %q, which the table of fields has", name))
		}
	}
	return wrong
}

// describedFields returns the documented type of each field. A row may list several fields; one that is listed with two types gets both.
func describedFields(text string) map[string]string {
	table := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| (`[`\\w, ]+`) \\| (\\w+) \\|").FindAllStringSubmatch(text, -1) {
		for _, name := range strings.Split(strings.ReplaceAll(row[1], "`", ""), ", ") {
			if before, listed := table[name]; listed && before != row[2] {
				table[name] = before + " or " + row[2]
				continue
			}
			table[name] = row[2]
		}
	}
	return table
}

// twoTypes are the exceptions that json.md names. Each word was in use for something else already.
var twoTypes = []field{{"Receipt", "unrouted", "boolean"}, {"Job", "result", "any"}, {"JobStep", "result", "any"}, {"JobSettings", "retention", "string"}}

// notPrinted are the types of package api that only Go programs and the HTTP API see.
var notPrinted = regexp.MustCompile(`(Request|Plan|Page|Filter)$|^(Sent|Skipped|DeadLetterGroups|DeadLetterSearch|ResubmitJob|Diagnosis|Rollout|Condition)$`)

// TestOneNameForOneThing walks everything that any command prints under -o json.
func TestOneNameForOneThing(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("*/*.go")
	shared, _ := filepath.Glob("../../../api/*.go")
	if files = append(files, shared...); err != nil {
		t.Fatal(err)
	}
	// What eventJSON makes by hand.
	all := []field{{"eventJSON", "type", "string"}, {"eventJSON", "queue", "string"}, {"eventJSON", "time", "time"}, {"eventJSON", "id", "string"}}
	all = append(all, definedFields()...)
	var ofAPI []field
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if all = append(all, fieldsIn(file)...); slices.Contains(shared, name) {
			ofAPI = append(ofAPI, fieldsIn(file)...)
		}
	}
	all = slices.DeleteFunc(all, func(f field) bool {
		isPrinted := !notPrinted.MatchString(f.object) || f.object == "RerunPlan" // by job rerun --dry-run
		return !isPrinted || slices.Contains(twoTypes, f)
	})
	text, err := os.ReadFile("../../../docs/reference/json.md")
	if err != nil {
		t.Fatal(err)
	}
	// The OpenAPI document and go doc describe package api, so the page may leave its fields out. Their names must still have one type.
	table := describedFields(string(text))
	for _, f := range all {
		if table[f.name] == "" && slices.Contains(ofAPI, f) {
			table[f.name] = f.kind
		}
	}
	for _, wrong := range wrongFields(all, table) {
		t.Error(wrong)
	}
}

func TestWrongFieldsAreFound(t *testing.T) {
	t.Parallel()
	const source = "package p\ntype aJSON struct {\n\tQueue string `json:\"queue\"`\n\tN *int `json:\"ready,omitempty\"`\n\tT instant `json:\"time\"`\n\tB []byte `json:\"b_base64\"`\n}\n"
	const rows = "| Field | Type | Meaning |\n| `queue` | string | a |\n| `ready` | number | b |\n| `time` | time | c |\n| `b_base64` | base64 | d |\n"
	check := func(source, rows string) []string {
		file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		return wrongFields(fieldsIn(file), describedFields(rows))
	}
	if wrong := check(source, rows); wrong != nil {
		t.Errorf("got %q", wrong)
	}
	for _, change := range [][3]string{
		{`"queue"`, `"queue_name"`, `called "queue" elsewhere`},
		{`"queue"`, `"name"`, `without a "kind"`},
		{`"queue"`, `"ready"`, "one name is one thing"},
		{`*int`, `string`, "one name is one thing"},
		{`"time"`, `"moment"`, "| `moment` | time | what it is |"},
		{`instant`, `string`, "one name is one thing"},
		{"\tQueue", "\t//", `no command prints "queue"`},
	} {
		if wrong := check(strings.Replace(source, change[0], change[1], 1), rows); !strings.Contains(strings.Join(wrong, "\n"), change[2]) {
			t.Errorf("%s for %s: got %q, want %q", change[1], change[0], wrong, change[2])
		}
	}
}
