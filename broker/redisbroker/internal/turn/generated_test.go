package turn

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite the generated Lua files")

const generatedNote = "-- Generated from package turn by: go test ./broker/redisbroker/internal/turn -run GeneratedLua -update\n"

// TestGeneratedLua keeps the Lua side of each request and reply, and of package layout, equal to its table.
func TestGeneratedLua(t *testing.T) {
	files := map[string]string{"job/layout": layoutLua(t)}
	for _, l := range []*Layout{&TurnLayout, &PlainLayout, &ReceiveLayout, &SettleLayout} {
		files["lib/"+l.script+"_request"] = requestLua(l)
	}
	for _, l := range []*replyLayout{&deliveryLines, &plainLines} {
		files["lib/"+l.name] = replyLua(l)
	}
	for name, want := range files {
		path := "../scripts/" + name + ".lua"
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(path)
		if d := cmp.Diff(want, string(got)); err != nil || d != "" {
			t.Errorf("%s is out of date; run this test with -update: %v\n%s", path, err, d)
		}
	}
}

func requestLua(l *Layout) string {
	var lua strings.Builder
	fmt.Fprintf(&lua, "-- %[1]s_request: the arguments of %[1]s. The items of a list are ARGV[first] to ARGV[last].\n%s", l.script, generatedNote)
	fmt.Fprintf(&lua, `local last_argument = %d
local function next_list(length)
  length = tonumber(length)
  last_argument = last_argument + length
  return {first = last_argument - length + 1, last = last_argument, length = length}
end

local request = {
`, len(l.arguments)+len(l.lists))
	reads := map[valueKind]string{textValue: "ARGV[%d]", numberValue: "tonumber(ARGV[%d])", flagValue: "ARGV[%d] == '1'"}
	for i, a := range l.arguments {
		fmt.Fprintf(&lua, "  %s = %s, -- %s\n", a.name, fmt.Sprintf(reads[a.kind], i+1), a.doc)
	}
	for i, list := range l.lists {
		fmt.Fprintf(&lua, "  %s = next_list(ARGV[%d]), -- %s\n", list.name, len(l.arguments)+i+1, list.doc)
	}
	return lua.String() + "}\n"
}

func replyLua(l *replyLayout) string {
	var formats, values []string
	for _, line := range l.lines {
		format, value := "%s", "reply."+line.name
		switch line.kind {
		case numberValue:
			format, value = "%d", value+" or 0"
		case flagValue:
			value += " and '1' or '0'"
		case textValue:
			value += " or ''"
		case linesValue:
			value = fmt.Sprintf(`%[1]s and %[1]s[1] and #%[1]s .. '\n' .. table.concat(%[1]s, '\n') or '0'`, value)
		}
		formats, values = append(formats, format+`\n`), append(values, fmt.Sprintf("    -- %s\n    %s", line.doc, value))
	}
	return fmt.Sprintf("-- %[1]s: the lines with which a reply begins. A field that is left out is empty, 0 or false.\n%[2]s"+
		"local function %[1]s(reply)\n  return string.format('%[3]s',\n%[4]s)\nend\n", l.name, generatedNote, strings.Join(formats, ""), strings.Join(values, ",\n"))
}

// layoutTables are the Lua tables for the constants of package layout, by the first word of their names.
var layoutTables = []struct{ word, table, doc string }{
	{"Key", "JOB_KEY", "The keys of a job queue."},
	{"Index", "JOB_INDEX", "The indexes, whose names follow JOB_KEY.index."},
	{"Field", "FIELD", "The fields of a job's record."},
	{"Output", "OUTPUT", "The state of a job's output, whose names follow FIELD.output_state."},
	{"Quota", "QUOTA", "The fields of JOB_KEY.quota that are no job numbers."},
	{"Meta", "JOB_META", "The fields of a queue's hash meta that concern its jobs."},
	{"Property", "PROPERTY", "The hidden properties of messages."},
	{"Property", "PATTERN", "The same properties, escaped for Lua patterns."},
}

func layoutLua(t *testing.T) string {
	file, err := parser.ParseFile(token.NewFileSet(), "../layout/job.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	wordBreak := regexp.MustCompile(`([a-z])([A-Z])`)
	var lua strings.Builder
	lua.WriteString("-- layout: the names under which jobs are stored, as layout/job.go explains them. The linker substitutes their strings.\n")
	lua.WriteString(strings.Replace(generatedNote, "package turn", "package layout", 1))
	for _, group := range layoutTables {
		fmt.Fprintf(&lua, "\n-- %s\nlocal %s = {\n", group.doc, group.table)
		for node := range ast.Preorder(file) {
			constant, ok := node.(*ast.ValueSpec)
			if !ok || !strings.HasPrefix(constant.Names[0].Name, group.word) {
				continue
			}
			name := wordBreak.ReplaceAllString(strings.TrimPrefix(constant.Names[0].Name, group.word), "${1}_$2")
			value := strings.Trim(constant.Values[0].(*ast.BasicLit).Value, `"`)
			if group.table == "PATTERN" {
				value = strings.ReplaceAll(value, ".", "%.")
			}
			fmt.Fprintf(&lua, "  %s = '%s',\n", strings.ToLower(name), value)
		}
		lua.WriteString("}\n")
	}
	return lua.String()
}
