package cli

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/broker"
)

// TestReferencePages compares the generated pages with the code. With -update (make reference) it rewrites them.
func TestReferencePages(t *testing.T) {
	for name, generate := range map[string]func(*testing.T) string{"cli": cliReference, "config": configReference, "errors": errorReference} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join("..", "..", "..", "docs", "reference", name+".md")
			want := generate(t) + "\n<!-- Generated from the code by `make reference`. Do not edit. -->\n"
			if *update {
				if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			got, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(strings.Split(want, "\n"), strings.Split(string(got), "\n")); diff != "" {
				t.Errorf("docs/reference/%s.md is stale: run make reference (-code +page):\n%s", name, diff)
			}
		})
	}
}

// tableRow is one row of a Markdown table.
func tableRow(cells ...string) string {
	for i := range cells {
		cells[i] = strings.ReplaceAll(cells[i], "|", `\|`)
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

// tableHead starts a Markdown table.
func tableHead(columns ...string) string {
	return "\n" + tableRow(columns...) + strings.Repeat("|---", len(columns)) + "|\n"
}

// escapeMarkdown keeps plain text from being read as emphasis, math or HTML.
var escapeMarkdown = strings.NewReplacer(`\`, `\\`, "*", `\*`, "<", `\<`, "$", `\$`).Replace

func cliReference(*testing.T) string {
	root := fullCommandTree()
	page := "# CLI reference\n\nThis page lists every command and flag. `parley COMMAND --help` describes each flag and gives examples.\n" +
		"`--flag=VALUE` shows a default; S stands for a string and N for a number. " +
		"See also [JSON output](json.md) and [errors](errors.md), and [the CLI in scripts](scripting.md) for exit codes and Redis URLs.\n\n" +
		paragraphs(helpTopics()[0].text) + "\n"
	for _, section := range root.Groups() {
		page += "\n## " + section.ID + "\n" + tableHead("Command", "Purpose", "Other flags")
		for _, top := range root.Commands() {
			if top.GroupID != section.ID {
				continue
			}
			for _, cmd := range commandsBelow(top) {
				if !cmd.HasSubCommands() {
					page += commandRow(cmd)
				}
			}
		}
	}
	page += "\n## Global flags\n" + tableHead("Flag", "Meaning")
	root.PersistentFlags().VisitAll(func(f *pflag.Flag) {
		page += tableRow("`"+flagSyntax(f)+"`", escapeMarkdown(f.Usage))
	})
	return page
}

// commandRow shows a command's syntax and the flags that the syntax does not mention.
func commandRow(cmd *cobra.Command) string {
	syntax := strings.TrimPrefix(cmd.Parent().CommandPath()+" "+cmd.Use, "parley ")
	mentioned := strings.FieldsFunc(syntax, func(r rune) bool { return strings.ContainsRune(" []()|", r) })
	var flags []string
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" && !slices.Contains(mentioned, "--"+f.Name) && (f.Shorthand == "" || !slices.Contains(mentioned, "-"+f.Shorthand)) {
			flags = append(flags, flagSyntax(f))
		}
	})
	list := ""
	if flags != nil {
		list = "`" + strings.Join(flags, "`, `") + "`"
	}
	return tableRow("`"+syntax+"`", escapeMarkdown(cmd.Short), list)
}

// flagSyntax is a flag's names and its default, or the type of its value if it has no default.
func flagSyntax(f *pflag.Flag) string {
	text := "--" + f.Name
	if f.Shorthand != "" {
		text = "-" + f.Shorthand + "/" + text
	}
	if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		return text + "=" + f.DefValue
	}
	switch f.Value.Type() {
	case "bool":
		return text
	case "duration":
		return text + " DURATION"
	case "int", "int64", "uint64", "float64":
		return text + " N"
	}
	return text + " S"
}

func errorReference(t *testing.T) string {
	page := "# Errors\n\nA failed command prints one error line and exits with one of the codes below. The line starts with the error's number, or its\n" +
		"reason if it has none. Numbers are those of SQL Server Service Broker; reasons are those of Azure Service Bus where it has one.\n" +
		"Match on the reason, number or exit code, because the text may change. In Go, use `errors.Is` with the `broker.Err…` values.\n" +
		"Waiting for a job has [three more exit codes](scripting.md#exit-codes).\n"
	byExit := catalogueRows(t)
	for _, exit := range []struct {
		constant string
		code     int
		meaning  string
	}{
		{"ExitFailed", broker.ExitFailed, "failure, or a limit was exceeded"},
		{"ExitUsage", broker.ExitUsage, "invalid flag, file or module"},
		{"ExitConflict", broker.ExitConflict, "not allowed in the current state"},
		{"ExitNotFound", broker.ExitNotFound, "not found"},
		{"ExitUnreachable", broker.ExitUnreachable, "a server is unreachable, or denies access"},
	} {
		rows := byExit[exit.constant]
		delete(byExit, exit.constant)
		if len(rows) == 0 {
			t.Errorf("found no error with %s", exit.constant)
		}
		slices.Sort(rows)
		page += fmt.Sprintf("\n## Exit code %d: %s\n", exit.code, exit.meaning) + tableHead("Reason (number)", "Meaning") + strings.Join(rows, "")
	}
	if len(byExit) > 0 {
		t.Errorf("errors with an exit code that has no section: %v", byExit)
	}
	return page
}

// catalogueRows reads the errors of package broker from its source, since Go cannot list a package's variables.
// It returns table rows by the name of the exit code.
func catalogueRows(t *testing.T) map[string][]string {
	files, err := filepath.Glob("../../../broker/*.go")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string][]string{}
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			literal, ok := node.(*ast.CompositeLit)
			if !ok || fmt.Sprint(literal.Type) != "Error" {
				continue
			}
			fields := literalFields(literal)
			if fields["Reason"] == "" || fields["Text"] == "" {
				t.Fatalf("%s: an Error needs a Reason and a Text, each one string literal: %v", name, fields)
			}
			if fields["Number"] != "" {
				fields["Reason"] += " (" + fields["Number"] + ")"
			}
			rows[fields["Exit"]] = append(rows[fields["Exit"]], tableRow(fields["Reason"], escapeMarkdown(fields["Text"])))
		}
	}
	return rows
}

// literalFields returns the fields of a struct literal whose values are strings, numbers or names.
func literalFields(literal *ast.CompositeLit) map[string]string {
	fields := map[string]string{}
	for _, element := range literal.Elts {
		pair, ok := element.(*ast.KeyValueExpr)
		if !ok {
			continue
		}
		key := fmt.Sprint(pair.Key)
		switch value := pair.Value.(type) {
		case *ast.Ident:
			fields[key] = value.Name
		case *ast.BasicLit:
			fields[key] = value.Value
			if text, err := strconv.Unquote(value.Value); err == nil {
				fields[key] = text
			}
		}
	}
	return fields
}
