package sdks

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the made half of each SDK again")

// mark is the line behind which an SDK is made by writers.
const mark = "What follows is made from docs/reference/abi.md, which says more: `go test ./internal/testkit/sdks -update` writes it again."

// writers make the second half of each SDK: the numbers, the functions of the host, and each of them as its language likes it.
var writers = map[string]func([]constant, []function) string{
	"../../../sdk/c/parley.h":                        writeC,
	"../../../sdk/rust/src/parley.rs":                writeRust,
	"../../../sdk/zig/parley.zig":                    writeZig,
	"../../../sdk/assemblyscript/assembly/parley.ts": writeAssemblyScript,
}

// TestEverySDKHasTheWholeABI: no function and no number is missing anywhere, and none is described differently.
func TestEverySDKHasTheWholeABI(t *testing.T) {
	numbers, all := constants(t), functions(t)
	for file, write := range writers {
		got, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		written, _, _ := strings.Cut(string(got), "// "+mark)
		want := written + "// " + mark + "\n\n" + write(numbers, all)
		if *update {
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if string(got) != want {
			t.Errorf("%s differs from the ABI: run go test ./internal/testkit/sdks -update", file)
		}
	}
}
