package importrule

import (
	"os/exec"
	"strings"
	"testing"
)

// A program that only sends and receives must not pay for running handlers.
func TestTheClientLinksLittle(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", module+"/client").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "go-redis") {
		t.Fatalf("%v: %s", err, out)
	}
	for _, unwanted := range []string{"wazero", "cobra", "yaml", "pgx", "grpc"} {
		if strings.Contains(string(out), unwanted) {
			t.Errorf("package client links %s", unwanted)
		}
	}
}
