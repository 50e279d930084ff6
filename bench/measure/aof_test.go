package measure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAOFHoldsWritesUntilFlush(t *testing.T) {
	server, err := StartServer(t.Context(), "redis-server", AOF("always")...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	logged := func() bool {
		files, _ := filepath.Glob(filepath.Join(server.folder, "appendonlydir", "*.incr.aof"))
		if len(files) == 0 {
			t.Fatal("the server has no append-only file")
		}
		content, _ := os.ReadFile(files[len(files)-1])
		return strings.Contains(string(content), "persisted")
	}
	if err := server.client.Set(t.Context(), "key", "persisted", 0).Err(); err != nil || !logged() {
		t.Fatalf("SET = %v, in the file: %t", err, logged())
	}
	if err := server.Flush(t.Context()); err != nil || logged() {
		t.Fatalf("Flush = %v, still in the file: %t", err, logged())
	}
}
