package importrule

import (
	"bytes"
	"go/ast"
	"go/constant"
	"go/printer"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// documented are the packages whose exported bounds must all stand in docs/reference/limits.md: what others choose meets them first.
var documented = []string{"broker", "internal/model", "internal/model/filter", "internal/model/validate", "internal/model/validate/wellformed", "internal/config"}

// TestLimitsAreDocumented compares docs/reference/limits.md with the code.
func TestLimitsAreDocumented(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root(t), "docs", "reference", "limits.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, wrong := range wrongLimits(tree(t), string(text)) {
		t.Error(wrong)
	}
}

func TestWrongLimitsAreFound(t *testing.T) {
	files := []source{
		example(t, "broker/a.go", "package broker\nconst (\n\tMaxA = 4 << 10\n\tMaxB = 2 * time.Second\n\tMaxC = 1_000\n)\nvar D = L{E: 8}\n"),
	}
	const right = "| a | 4 KiB, unless | `broker.MaxA` |\n| b | 2 s | `broker.MaxB` |\n| c | 1,000 | `broker.MaxC` |\n| e | 8 | `broker.D.E` |\n"
	if wrong := wrongLimits(files, right); wrong != nil {
		t.Errorf("got %q", wrong)
	}
	for _, change := range [][3]string{
		{"4 KiB", "4 MiB", "broker.MaxA is 4096"},
		{"1,000", "1,001", "broker.MaxC is 1000"},
		{"| 8 |", "| 9 |", "broker.D.E is 8"},
		{"broker.MaxB", "broker.MaxZ", "there is no broker.MaxZ"},
		{"`broker.MaxC`", "", "broker.MaxC is not in docs/reference/limits.md"},
		{"2 s", "two", `"two" is no number`},
	} {
		wrong := wrongLimits(files, strings.Replace(right, change[0], change[1], 1))
		if len(wrong) == 0 || !strings.Contains(strings.Join(wrong, "\n"), change[2]) {
			t.Errorf("%s for %s: got %q, want %q", change[1], change[0], wrong, change[2])
		}
	}
}

var (
	limitName = regexp.MustCompile("`([a-z]+\\.(?:max|[A-Z])[A-Za-z.]+)`")
	amount    = regexp.MustCompile(`^([0-9][0-9,]*)(?: (KiB|MiB|s)\b)?`)
	units     = map[string]int64{"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "s": 1e9}
)

// wrongLimits says which rows of the tables name another number than the code, and which bounds have no row.
func wrongLimits(files []source, text string) (wrong []string) {
	known := bounds(files)
	seen := map[string]bool{}
	for _, line := range strings.Split(text, "\n") {
		cells := strings.Split(line, "|")
		if len(cells) < 4 {
			continue
		}
		name := limitName.FindStringSubmatch(strings.Join(cells[2:], "|"))
		if name == nil {
			continue
		}
		seen[name[1]] = true
		said := amount.FindStringSubmatch(strings.TrimSpace(cells[2]))
		value, there := known[name[1]]
		switch {
		case !there:
			wrong = append(wrong, "there is no "+name[1])
		case said == nil:
			wrong = append(wrong, strconv.Quote(strings.TrimSpace(cells[2]))+" is no number")
		default:
			if n, err := strconv.ParseInt(strings.ReplaceAll(said[1], ",", ""), 10, 64); err != nil || n*units[said[2]] != value {
				wrong = append(wrong, name[1]+" is "+strconv.FormatInt(value, 10)+", not "+said[0])
			}
		}
	}
	return append(wrong, missing(files, seen)...)
}

// missing returns the exported bounds that have no row.
func missing(files []source, seen map[string]bool) (wrong []string) {
	for _, s := range files {
		for _, dir := range documented {
			if s.dir != dir || s.test {
				continue
			}
			for name := range bounds([]source{s}) {
				if _, own, _ := strings.Cut(name, "."); strings.HasPrefix(own, "Max") && !seen[name] {
					wrong = append(wrong, name+" is not in docs/reference/limits.md")
				}
			}
		}
	}
	return wrong
}

// bounds are the numbers of all constants, and of the fields of literals that variables have, by package and name.
func bounds(files []source) map[string]int64 {
	all := map[string]int64{}
	note := func(s source, name string, e ast.Expr) {
		if v, ok := valueOf(s, e); ok {
			all[s.file.Name.Name+"."+name] = v
		}
	}
	for _, s := range files {
		for _, decl := range s.file.Decls {
			group, ok := decl.(*ast.GenDecl)
			if !ok || s.test || group.Tok != token.CONST && group.Tok != token.VAR {
				continue
			}
			for _, spec := range group.Specs {
				for i, e := range spec.(*ast.ValueSpec).Values {
					name := spec.(*ast.ValueSpec).Names[i].Name
					if group.Tok == token.CONST {
						note(s, name, e)
					} else if literal, ok := e.(*ast.CompositeLit); ok {
						fields(literal, func(field string, e ast.Expr) { note(s, name+"."+field, e) })
					}
				}
			}
		}
	}
	return all
}

func fields(literal *ast.CompositeLit, each func(name string, e ast.Expr)) {
	for _, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.Ident); ok {
				each(key.Name, pair.Value)
			}
		}
	}
}

// named are the constants of other packages that bounds are made of.
var named = strings.NewReplacer("time.Second", "1_000_000_000", "time.Minute", "60_000_000_000", "time.Millisecond", "1_000_000", "math.MaxInt32", "2_147_483_647")

// valueOf computes a whole number that is written out.
func valueOf(s source, e ast.Expr) (int64, bool) {
	var text bytes.Buffer
	if err := printer.Fprint(&text, s.fset, e); err != nil {
		return 0, false
	}
	v, err := types.Eval(token.NewFileSet(), nil, token.NoPos, named.Replace(text.String()))
	if err != nil || v.Value == nil {
		return 0, false
	}
	return constant.Int64Val(constant.ToInt(v.Value))
}
