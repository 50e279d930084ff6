package redisbroker

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"parley/broker/redisbroker/internal/scripts"
	"parley/internal/testkit/tier"
)

// scriptHeader is the contract in the first lines of a script.
type scriptHeader struct {
	purpose, keys, argv, returns string
	libs                         []string
}

// readHeader reads the comment lines at the top of a script. Parts begin with their word and go on over the next lines.
func readHeader(t *testing.T, name string) scriptHeader {
	t.Helper()
	text, err := scripts.Text(name)
	if err != nil {
		t.Fatal(err)
	}
	var h scriptHeader
	at := &h.purpose
	for line := range strings.Lines(text) {
		line, ok := strings.CutPrefix(strings.TrimRight(line, "\n"), "-- ")
		if !ok {
			break
		}
		word := regexp.MustCompile(`^(lib|KEYS|ARGV|RETURNS)\b`).FindString(line)
		switch word {
		case "lib":
			h.libs = scripts.Parts(text)
			continue
		case "KEYS":
			at = &h.keys
		case "ARGV":
			at = &h.argv
		case "RETURNS":
			at = &h.returns
		}
		*at += " " + strings.TrimSpace(strings.TrimPrefix(line, word))
	}
	_, inner, _ := scripts.CutInner(text)
	h.libs = append(h.libs, inner...)
	return h
}

func TestNoTwoLuaFilesShareAName(t *testing.T) {
	if files := len(scripts.Names) + len(scripts.PartNames) + 1; len(scripts.Files) != files {
		t.Errorf("%d files, with the layout, have only %d names, so the linker cannot tell them apart", files, len(scripts.Files))
	}
}

func TestEveryScriptHasItsContract(t *testing.T) {
	for _, name := range scripts.Names {
		h := readHeader(t, name)
		if !strings.HasPrefix(h.purpose, " "+name+": ") {
			t.Errorf("%s: its first line is not %q and its purpose", name, "-- "+name+": ")
		}
		if !strings.HasPrefix(h.keys, " 1: meta of the ") && h.keys != " 1: version of the namespace." || h.argv == "" || h.returns == "" {
			t.Errorf("%s: KEYS, ARGV or RETURNS is missing: %+v", name, h)
		}
		if numbers := argumentNumbers(h); !slices.IsSorted(numbers) || len(numbers) > 0 && numbers[len(numbers)-1] != len(numbers) {
			t.Errorf("%s: the numbers of its ARGV are not 1, 2, …: %v", name, numbers)
		}
	}
}

// argumentNumbers returns the numbers that the part ARGV of a header explains.
func argumentNumbers(h scriptHeader) []int {
	var out []int
	for _, m := range regexp.MustCompile(`(?:^|\s)(\d+): `).FindAllStringSubmatch(h.argv, -1) {
		n, _ := strconv.Atoi(m[1])
		out = append(out, n)
	}
	return out
}

// openEnded are the scripts whose last numbered arguments are followed by as many more as those say.
var openEnded = []string{
	"archive_move", "key_sizes", "job_checkpoint", "locked", "login", "suspect", "suspect_claim", "token", "unattempted_page", "claim_increases",
	"adopt", "append", "apply_effects", "arrive", "bulk", "discard", "cancel", "configure", "define", "deploy", "plain", "publish", "rearm", "receive", "recall", "receipt", "repair", "resume", "schedule", "settle",
	"activity", "drop", "end_backoffs", "job_find", "job_orphans", "job_poll", "job_read", "job_report", "job_rerun", "schedule_arm", "schedule_put", "trial", "turn", "txdone",
	"job_show", "upgrade_stamp", "usage_add",
}

func TestScriptsReadNoArgumentThatTheirHeaderDoesNotNumber(t *testing.T) {
	for _, name := range scripts.Names {
		text, err := scripts.Text(name)
		if err != nil {
			t.Fatal(err)
		}
		h := readHeader(t, name)
		last := len(argumentNumbers(h))
		for _, m := range regexp.MustCompile(`ARGV\[(\d+)\]`).FindAllStringSubmatch(text, -1) {
			if n, _ := strconv.Atoi(m[1]); n > last {
				t.Errorf("%s reads ARGV[%d]; its header numbers %d", name, n, last)
			}
		}
	}
}

// perhaps is how a script names what only some scripts have.
var perhaps = regexp.MustCompile(`\blazy\.(\w+)`)

// TestEveryPartOfAScriptIsNeeded leaves out one part at a time: then a name must be missing that another part, or the script itself,
// uses.
func TestEveryPartOfAScriptIsNeeded(t *testing.T) {
	files := map[string]fileNames{}
	for _, name := range slices.Concat(scripts.Names, scripts.PartNames) {
		files[name] = namesOfFile(t, name)
	}
	for _, name := range scripts.Names {
		parts := readHeader(t, name).libs
		all := undefined(files, name, parts)
		for _, part := range parts {
			less := slices.DeleteFunc(slices.Clone(parts), func(p string) bool { return p == part })
			fresh := slices.DeleteFunc(undefined(files, name, less), func(g string) bool { return slices.Contains(all, g) })
			if len(fresh) == 0 {
				t.Errorf("%s lists the part %s and needs nothing of it", name, part)
			}
		}
	}
}

func TestEveryPartBelongsToAScript(t *testing.T) {
	used := map[string]bool{}
	for _, name := range scripts.Names {
		for _, part := range readHeader(t, name).libs {
			used[part] = true
		}
	}
	for _, part := range scripts.PartNames {
		text, _ := scripts.Text(part)
		for _, needed := range scripts.Parts(text) {
			used[needed] = true
		}
	}
	for _, part := range scripts.PartNames {
		if !used[part] {
			t.Errorf("no script lists the part %s", part)
		}
	}
}

// fileNames are the names that a Lua file reads and sets without declaring them, and the locals that it declares for later files.
type fileNames struct{ read, set, declared []string }

func namesOfFile(t *testing.T, name string) (names fileNames) {
	t.Helper()
	text, err := scripts.Text(name)
	if err != nil {
		t.Fatal(err)
	}
	names.read, names.set = globals(compileLua(t, name, perhaps.ReplaceAllString(text, "$1")))
	if scripts.IsLazy(text) { // when it is linked, its locals are its own
		return names
	}
	statements, err := parse.Parse(strings.NewReader(text), name)
	if err != nil {
		t.Fatal(err)
	}
	for _, statement := range statements {
		if local, ok := statement.(*ast.LocalAssignStmt); ok {
			names.declared = append(names.declared, local.Names...)
		}
	}
	return names
}

// undefined lists the names that a script and these parts use and none of them defines.
func undefined(files map[string]fileNames, script string, parts []string) (read []string) {
	isLocal, isSet := map[string]bool{}, map[string]bool{}
	for _, file := range append(slices.Clip(parts), script) {
		for _, name := range files[file].read {
			if !isLocal[name] {
				read = append(read, name)
			}
		}
		for _, name := range files[file].set {
			if !isLocal[name] {
				isSet[name] = true
			}
		}
		for _, name := range files[file].declared {
			isLocal[name] = true
		}
	}
	return slices.DeleteFunc(read, func(name string) bool { return isSet[name] || slices.Contains(luaNames, name) })
}

// luaNames are the globals of Redis's Lua that scripts use.
var luaNames = strings.Fields("redis cjson KEYS ARGV string table math ipairs pairs next type tonumber tostring unpack error pcall setmetatable rawget")

func compileLua(t *testing.T, name, src string) *lua.FunctionProto {
	t.Helper()
	chunk, err := parse.Parse(strings.NewReader(src), name)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	proto, err := lua.Compile(chunk, name)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return proto
}

// TestNoScriptTouchesAGlobal compiles every script as it is loaded: a global that neither Lua nor Redis has is a name that is
// misspelt, or of a part that is missing or stands too late.
func TestNoScriptTouchesAGlobal(t *testing.T) {
	tier.Slow(t)
	for _, name := range scripts.Names {
		src, err := scripts.Source(name)
		if err != nil {
			t.Fatal(err)
		}
		read, set := globals(compileLua(t, name, src))
		for _, g := range append(read, set...) {
			if !slices.Contains(luaNames, g) {
				t.Errorf("%s touches the global %s", name, g)
			}
		}
	}
}

// Redis's Lua allows a function 60 upvalues. The wrapper for servers with an argument limit takes one, and so does that of the budget tests.
func TestTheLargestScriptsHaveUpvaluesToSpare(t *testing.T) {
	var most func(*lua.FunctionProto) uint8
	most = func(p *lua.FunctionProto) uint8 {
		n := p.NumUpvalues
		for _, inner := range p.FunctionPrototypes {
			n = max(n, most(inner))
		}
		return n
	}
	for _, name := range []string{"turn", "receive", "settle", "due"} {
		src, err := scripts.Source(name)
		if err != nil {
			t.Fatal(err)
		}
		if n := most(compileLua(t, name, src)); n > 58 {
			t.Errorf("a function of %s has %d upvalues; list a lazy part earlier in its header", name, n)
		}
	}
}

// globals lists the names that a function and those inside of it read as globals, and those they set, each once.
func globals(p *lua.FunctionProto) (read, set []string) {
	for _, code := range p.Code {
		switch int(code >> 26) {
		case lua.OP_GETGLOBAL:
			read = append(read, p.Constants[code&0x3ffff].String())
		case lua.OP_SETGLOBAL:
			set = append(set, p.Constants[code&0x3ffff].String())
		}
	}
	for _, inner := range p.FunctionPrototypes {
		r, s := globals(inner)
		read, set = append(read, r...), append(set, s...)
	}
	return sorted(read), sorted(set)
}

func sorted(s []string) []string {
	slices.Sort(s)
	return slices.Compact(s)
}
