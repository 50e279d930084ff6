package guest

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
)

// built is a folder for what this test binary builds.
var built struct{ dir string }

func TestMain(m *testing.M) {
	CompileInChildProcesses()
	dir, err := os.MkdirTemp("", "guest-test-")
	if err != nil {
		panic(err)
	}
	built.dir = dir
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

// goGuest is the module of a Go plugin folder.
func goGuest(t testing.TB, folder string) []byte {
	t.Helper()
	return compiled.Plugin(t, folder)
}

//go:generate sh -c "for f in testdata/*.wat; do wat2wasm $DOLLAR{f} -o $DOLLAR{f%.wat}.wasm; done"

// wat is a small module of testdata; its text lies beside it (go generate needs wabt).
func wat(t testing.TB, name string) []byte {
	t.Helper()
	wasm, err := os.ReadFile(filepath.Join("testdata", name+".wasm"))
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

// load makes a plugin that is closed at the end of the test.
func load(t testing.TB, wasm []byte, opts Options) *Plugin {
	t.Helper()
	if opts.CacheDir == "" {
		opts.CacheDir = compiled.Dir()
	}
	p, err := Load(t.Context(), wasm, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return p
}

// effects is a broker's opinion about effects: by default it has none.
type effects struct {
	check func(ctx context.Context, e *model.Effect) error
}

const newHandle = "00000001-0000-4000-8000-000000000001"

func (e effects) NewHandle(string) (string, error) { return newHandle, nil }

func (e effects) CheckEffect(ctx context.Context, _ *model.Unit, eff *model.Effect) error {
	if e.check == nil {
		return nil
	}
	return e.check(ctx, eff)
}

// invocation is a first attempt at messages, which are of one group when the first has one.
func invocation(messages ...broker.Message) *host.Invocation {
	unit := &model.Unit{ID: 1, Messages: messages}
	if len(messages) > 0 && messages[0].Group != "" {
		unit.Group = "g:" + messages[0].Group
	}
	return &host.Invocation{Queue: "orders", Unit: unit, Attempt: 1, Now: time.Now, Effects: effects{}}
}

func plain(body string) broker.Message {
	return broker.Message{Type: broker.TypeDefault, Kind: broker.KindApp, MessageID: "m1", MessageSeq: -1, SequenceNumber: 7, Priority: 5, Body: []byte(body)}
}
