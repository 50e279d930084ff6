//go:build sdks

package sdks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
)

// tolerant does what may leave behind that a refusal is tolerated.
const tolerant = `import * as parley from "./parley";

export function parley_handle(): i32 {
  return parley.run(handle);
}

let again = false;

function nowhere(): i32 {
  parley.queueSend("nowhere", "", "", "", parley.NONE, parley.NONE, 0, 0);
  return parley.COMMIT;
}

function handle(): i32 {
  if (again) return nowhere(); // the first call of the unit
  const type = parley.messageField(0, parley.FIELD_TYPE);
  if (type == "attempt") {
    parley.attempt();
    again = true;
    return parley.COMMIT;
  }
  if (type == "absent") {
    parley.attempt();
    parley.stateGet("none");
  }
  if (type == "list") {
    parley.items(parley.messageBody(0));
    return parley.COMMIT;
  }
  return nowhere();
}
`

// TestAnAttemptIsOneCall: attempt of the SDK for AssemblyScript is about the next call alone, whatever comes of it, and about no later unit.
func TestAnAttemptIsOneCall(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../sdk/assemblyscript")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "assembly", "index.ts"), []byte(tolerant), 0o600); err != nil {
		t.Fatal(err)
	}
	wasm, err := pluginbuild.Compile(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, guest.Options{})
	want(t, run(t, p, said("attempt", nil)))
	for _, verb := range []string{"send", "absent"} {
		if s := run(t, p, said(verb, nil)).Settlement; s.Verdict != model.VerdictRollback || !strings.Contains(s.FailText, "ERR_UNKNOWN_QUEUE") {
			t.Errorf("%s: got verdict %d, %q, want a rollback", verb, s.Verdict, s.FailText)
		}
	}
	// A body that is no property list ends what reads it as one.
	want(t, run(t, p, said("list", []byte("\xfc\xff\xff\xff"))))
}
