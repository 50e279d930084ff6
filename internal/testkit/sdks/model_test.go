package sdks

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"parley/sdk/abi"
)

// kind is what a parameter or result of an SDK's function is.
type kind int

const (
	nothing kind = iota
	number       // 32 bits
	wide         // 64 bits
	text         // UTF-8
	data         // bytes
	fill         // a buffer of the caller that the host fills
)

// param is one parameter of an SDK's function: a text or bytes are two of the host's, pointer and length.
type param struct {
	name string
	kind kind
}

// function is a function of the ABI as an SDK offers it.
type function struct {
	abi.Function
	doc    []string // what docs/reference/abi.md says of it, paragraph by paragraph
	params []param
	result kind
	out    bool // the result is written by the host to 8 bytes
	absent bool // there may be no such value, which is no error
	fails  bool // it may be refused
}

// texts are the functions whose value is a text; those of the others are bytes.
var texts = []string{"message_field", "dialog_begin", "config", "traceparent", "message_key", "sql_database", "span_get"}

// functions reads what each function of the ABI takes, returns and means.
func functions(t *testing.T) []function {
	t.Helper()
	page, err := os.ReadFile("../../../docs/reference/abi.md")
	if err != nil {
		t.Fatal(err)
	}
	var all []function
	for _, f := range abi.Functions {
		_, section, found := strings.Cut(string(page), "\n### "+f.Name+"(")
		if !found {
			t.Fatalf("docs/reference/abi.md has no section for %s", f.Name)
		}
		_, section, _ = strings.Cut(section, "\n")
		section, _, _ = strings.Cut(section, "\n#")
		all = append(all, read(f, section))
	}
	return all
}

var failures = regexp.MustCompile(`ERR_\w+|as for`)

// read makes a function of its row in the ABI and its section of the page.
func read(a abi.Function, section string) function {
	f := function{Function: a, doc: paragraphs(section)}
	fields := strings.Fields(a.Params)
	for i := 0; i < len(fields); i++ {
		name, typ, _ := strings.Cut(fields[i], ":")
		switch {
		case i+1 < len(fields) && fields[i+1] == name+"_len:i32":
			i++
			f.take(name)
		case name == "out":
			f.result, f.out = wide, true
		case typ == "i64":
			f.params = append(f.params, param{name, wide})
		default:
			f.params = append(f.params, param{name, number})
		}
	}
	_, said, _ := strings.Cut(section, "Errors:")
	said, _, _ = strings.Cut(said, "\n\n")
	said += section[strings.LastIndex(section, "errors as for")+1:]
	for _, code := range failures.FindAllString(said, -1) {
		switch code {
		case "ERR_FAULT":
		case "ERR_NOT_FOUND":
			f.absent = f.result == text || f.result == data
			f.fails = f.fails || !f.absent
		default:
			f.fails = true
		}
	}
	if f.result == nothing && (a.Result == "i64" || !strings.Contains(section, "Result: 0.") && !strings.Contains(section, "result and errors as for")) {
		f.result = number
		if a.Result == "i64" {
			f.result = wide
		}
	}
	return f
}

// take adds a parameter that has a length, or the value that the host writes.
func (f *function) take(name string) {
	switch {
	case name != "buf" && slices.Contains([]string{"props", "headers", "body", "value", "params", "input", "chunk", "attributes", "details"}, name):
		f.params = append(f.params, param{name, data})
	case name != "buf":
		f.params = append(f.params, param{name, text})
	case f.Name == "random":
		f.params = append(f.params, param{name, fill})
	case slices.Contains(texts, f.Name):
		f.result = text
	default:
		f.result = data
	}
}

// paragraphs are the first one of a section and its list of parameters, without those that an SDK takes care of.
func paragraphs(section string) []string {
	var all []string
	for block := range strings.SplitSeq(strings.TrimSpace(section), "\n\n") {
		if strings.HasPrefix(block, "- ") {
			for item := range strings.SplitSeq(strings.ReplaceAll("\n"+block, "\n  ", " "), "\n- ") {
				if item != "" && !strings.HasPrefix(item, "`buf`, `buf_len`: where") && !strings.HasPrefix(item, "`out`") {
					all = append(all, lengths.ReplaceAllString(item, "$1:"))
				}
			}
			return all
		}
		if len(all) == 0 {
			all = append(all, strings.ReplaceAll(block, "\n", " "))
		}
	}
	return all
}

var lengths = regexp.MustCompile("^`(\\w+)`(?:, `\\w+`)?:")

// constant is a number of the ABI.
type constant struct {
	name   []string // its words, such as field, message, id
	value  string
	doc    string // as a comment behind it
	signed bool
}

// constants reads the numbers of package sdk/abi, in their order.
func constants(t *testing.T) []constant {
	t.Helper()
	var all []constant
	for _, file := range []string{"abi.go", "telemetry.go", "errno.go"} {
		parsed, err := parser.ParseFile(token.NewFileSet(), "../../../sdk/abi/"+file, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range parsed.Decls {
			group, ok := decl.(*ast.GenDecl)
			if !ok || group.Tok != token.CONST {
				continue
			}
			for _, spec := range group.Specs {
				if c, ok := constantOf(t, spec.(*ast.ValueSpec), group); ok {
					all = append(all, c)
				}
			}
		}
	}
	if len(all) < 60 {
		t.Fatalf("package sdk/abi has %d numbers: they are read wrongly", len(all))
	}
	return all
}

func constantOf(t *testing.T, spec *ast.ValueSpec, group *ast.GenDecl) (constant, bool) {
	t.Helper()
	typ, ok := spec.Type.(*ast.Ident)
	if !ok {
		return constant{}, false // a name, or how many codes there are
	}
	value, err := types.Eval(token.NewFileSet(), nil, token.NoPos, types.ExprString(spec.Values[0]))
	if err != nil {
		t.Fatal(err)
	}
	doc := strings.TrimSpace(spec.Comment.Text())
	if doc == "" && len(group.Specs) == 1 {
		doc, _, _ = strings.Cut(strings.Join(strings.Fields(group.Doc.Text()), " "), ":")
		doc = strings.TrimPrefix(doc, spec.Names[0].Name+" is ")
	}
	if doc != "" {
		doc = " // " + doc
	}
	return constant{wordsOf(spec.Names[0].Name), value.Value.String(), doc, typ.Name != "uint32"}, true
}

// wordsOf splits a name of Go at its capitals: FieldMessageID is field message id.
func wordsOf(name string) []string {
	var words []string
	start := 0
	for i, r := range name {
		if i > 0 && unicode.IsUpper(r) && unicode.IsLower(rune(name[i-1])) {
			words, start = append(words, strings.ToLower(name[start:i])), i
		}
	}
	return append(words, strings.ToLower(name[start:]))
}

// camel joins words as Zig and AssemblyScript do for functions.
func camel(name string) string {
	words := strings.Split(name, "_")
	for i := range words[1:] {
		words[i+1] = strings.ToUpper(words[i+1][:1]) + words[i+1][1:]
	}
	return strings.Join(words, "")
}

// link is one of Markdown, of which a comment keeps the words.
var link = regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)

// comment writes paragraphs as comment lines that begin with mark.
func comment(mark string, paragraphs []string) string {
	const width = 130
	var b strings.Builder
	for _, p := range paragraphs {
		line := mark
		for word := range strings.FieldsSeq(link.ReplaceAllString(p, "$1")) {
			if len(line)+1+len(word) > width {
				fmt.Fprintln(&b, line)
				line = mark
			}
			line += " " + word
		}
		fmt.Fprintln(&b, line)
	}
	return b.String()
}

// TestModel: functions of each form are read as what they are.
func TestModel(t *testing.T) {
	want := map[string]string{
		"message_count": "[] -> 1", "message_field": "[{index 1} {field 1}] -> 3 fails", "message_number": "[{index 1} {number 1}] -> 2 fails",
		"message_property": "[{index 1} {name 3}] -> 4 absent fails", "message_property_type": "[{index 1} {name 3}] -> 1 fails",
		"dialog_end": "[{conversation 3}] -> 0 fails", "state_get": "[{key 3}] -> 4 absent fails", "topic_publish": "[{topic 3} {type 3} {id 3} {session 3} {props 4} {body 4} {delay_ms 2} {ttl_ms 2}] -> 0 fails",
		"queue_peek": "[{queue 3} {from 2} {max 1}] -> 1 fails", "dead_letter": "[{reason 3} {description 3}] -> 0", "config": "[{key 3}] -> 3 absent",
		"now": "[] -> 2", "random": "[{buf 5}] -> 0 fails", "log": "[{level 1} {text 3}] -> 0", "span_start": "[{name 3}] -> 1", "traceparent": "[] -> 3",
	}
	for _, f := range functions(t) {
		got := fmt.Sprint(f.params, " -> ", int(f.result))
		if f.absent {
			got += " absent"
		}
		if f.fails {
			got += " fails"
		}
		if want[f.Name] != "" && got != want[f.Name] {
			t.Errorf("%s is read as %s, want %s", f.Name, got, want[f.Name])
		}
		t.Log(f.Name, got)
	}
}
