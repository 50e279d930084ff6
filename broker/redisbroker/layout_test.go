package redisbroker

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/broker/redisbroker/internal/scripts"
)

// spelledName returns the name of package layout that a string spells, or "". Fields are ordinary words, so they count only in
// code about jobs.
func spelledName(text string, isAboutJobs bool) string {
	layout := scripts.Layout()
	for _, table := range []string{"JOB_KEY", "JOB_META", "FIELD", "PROPERTY", "PATTERN"} {
		for name, value := range layout[table] {
			isProperty := strings.HasPrefix(value, "parley")
			isPrefix := strings.HasSuffix(value, ":") && strings.HasPrefix(text, value) && !strings.Contains(text, " ")
			isSpelled := text == value || isPrefix || isProperty && strings.Contains(text, value)
			if isSpelled && (table != "FIELD" || isAboutJobs) {
				return table + "." + name
			}
		}
	}
	return ""
}

var (
	luaCommentOrString = regexp.MustCompile(`--.*|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'`)
	// A comparison, or the kind of a mail item, is about a value that happens to be the name of a field too.
	valueContext = regexp.MustCompile(`([=~]= |add_mail\(c, job, |prepend_mail\(job, |signal_name\(m\) or )$`)
	// These take names and values in turn, after the arguments that the pattern has.
	fieldWriter = regexp.MustCompile(`\b(?:write_job\(|store_fields\(|update_job\(c, |(?:move_job|end_job)\(c, [^,]+, )[^,]+, (.*)`)
	// These take a name first.
	fieldReader = regexp.MustCompile(`\b(?:read_fields?|has_field|delete_fields|store_new_field|try_store_field|add_to_field)\(\w+, '`)
	recordKey   = regexp.MustCompile(`JOB_KEY\.(record|states|starts)\b|call_?\('H\w+', \w+\.key\b`)
	innerCall   = regexp.MustCompile(`\([^()]*\)`)
)

func TestNoScriptSpellsANameOfTheLayout(t *testing.T) {
	for _, name := range slices.Concat(scripts.Names, scripts.PartNames) {
		text, _ := scripts.Text(name)
		file := scripts.Files[name]
		for i, line := range strings.Split(text, "\n") {
			for _, at := range luaCommentOrString.FindAllStringIndex(line, -1) {
				literal := line[at[0]:at[1]]
				isAboutJobs := strings.HasPrefix(file, "job/") && !valueContext.MatchString(line[:at[0]])
				if spelled := spelledName(strings.Trim(literal, `'"`), isAboutJobs); spelled != "" && literal[0] != '-' {
					t.Errorf("%s:%d spells %s; use %s", file, i+1, literal, spelled)
				}
			}
			if fieldReader.MatchString(line) || slices.Contains(writtenFields(line), "''") {
				t.Errorf("%s:%d uses a field that is not in package layout; add it there", file, i+1)
			}
			if name != "jobhash" && name != "upgrade_jobs" && recordKey.MatchString(line) {
				t.Errorf("%s:%d reaches a job's record by itself; use job/jobhash.lua", file, i+1)
			}
		}
	}
}

// writtenFields returns the arguments that name fields, if the line writes to a job's record.
func writtenFields(line string) (names []string) {
	line = luaCommentOrString.ReplaceAllString(line, "''")
	call := fieldWriter.FindStringSubmatch(line)
	if call == nil {
		return nil
	}
	arguments := call[1]
	for innerCall.MatchString(arguments) {
		arguments = innerCall.ReplaceAllString(arguments, "")
	}
	arguments, _, _ = strings.Cut(arguments, ")")
	for pair := range slices.Chunk(strings.Split(arguments, ", "), 2) {
		names = append(names, pair[0])
	}
	return names
}

func TestNoGoFileSpellsANameOfTheLayout(t *testing.T) {
	// The first two mean something else by the word. The engine cannot import package layout, so it has three properties of its own.
	unseen := map[string]bool{
		`internal/deadletter/bulk.go "jobs"`:                      true,
		`../../internal/workflow/children.go "parley.since"`:      true,
		`../../internal/workflow/children.go "parley.untied"`:     true,
		`../../internal/workflow/taskschedule.go "parley.paused"`: true,
	}
	exceptions := maps.Clone(unseen)
	var files []string
	for _, pattern := range []string{"*.go", "internal/*/*.go", "../../internal/workflow/*.go"} {
		found, _ := filepath.Glob(pattern)
		files = append(files, found...)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "internal/layout/") {
			continue
		}
		isAboutJobs := strings.HasPrefix(file, "internal/jobs/") || file == "internal/audit/orphans.go"
		for _, literal := range goStrings(t, file) {
			delete(unseen, file+" "+literal)
			if spelled := spelledName(strings.Trim(literal, "\"`"), isAboutJobs); spelled != "" && !exceptions[file+" "+literal] {
				t.Errorf("%s spells %s; use the constant of package layout for %s", file, literal, spelled)
			}
		}
	}
	for exception := range unseen {
		t.Errorf("the exception %s is no longer needed", exception)
	}
}

// goStrings returns the string literals of a file, apart from its imports.
func goStrings(t *testing.T, file string) (literals []string) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(parsed, func(node ast.Node) bool {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			literals = append(literals, literal.Value)
		}
		_, isImport := node.(*ast.ImportSpec)
		return !isImport
	})
	return literals
}
