package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNamespaceExportAndImport(t *testing.T) {
	t.Parallel()
	source, target := newCLI(t), newCLI(t)
	file := writeFile(t, "shop.parley", "an earlier backup")
	source.refused(4, []string{"namespace", "export", file}, "nothing is defined")
	left, _ := filepath.Glob(file + "*")
	if kept, _ := os.ReadFile(file); string(kept) != "an earlier backup" || len(left) != 1 {
		t.Errorf("a failed export left %q in %v", kept, left)
	}
	target.refused(2, []string{"namespace", "import", file}, "not a namespace export")

	source.apply("queues: [{name: q}]")
	source.must("send", "q", "--body", "hello")
	source.refused(1, []string{"namespace", "export", "/dev/full"}, "no space left")
	wantContains(t, source.must("namespace", "export", file).out, source.ns)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}
	target.refused(2, []string{"namespace", "import", file}, source.ns, "--rename")
	wantContains(t, target.must("namespace", "import", file, "--rename").out, `"differences":0`)
	wantContains(t, target.must("receive", "q").out, "hello")
	source.refused(3, []string{"namespace", "import", file}, "not empty")
}

func TestNamespaceThroughAPipe(t *testing.T) {
	t.Parallel()
	source, target := newCLI(t), newCLI(t)
	source.apply("queues: [{name: q}]")
	source.must("send", "q", "--body", "hello")
	source.must("token", "create", "ci", "--role", "read")
	var pipe, out bytes.Buffer
	command := func(s cli, line string) []string {
		return append(strings.Fields(line), "--redis", s.redis, "--namespace", s.ns)
	}
	exported := run(t.Context(), command(source, "namespace export -"), &pipe, &out, strings.NewReader(""))
	if imported := run(t.Context(), command(target, "namespace import - --rename -o table"), &out, &out, &pipe); exported != 0 || imported != 0 {
		t.Fatalf("exits %d and %d: %s", exported, imported, &out)
	}
	wantContains(t, out.String(), "left out 1 API token of")
	if tokens := target.must("token", "list").out; strings.Contains(tokens, "ci") {
		t.Errorf("the copy has tokens: %s", tokens)
	}
	wantContains(t, out.String(), "the export began at")
	wantContains(t, target.must("receive", "q").out, "hello")
}
