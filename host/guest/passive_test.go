package guest

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/model"
	"parley/sdk/abi"
)

// passiveModule has an active segment and two passive ones. Its handler copies the last to memory, drops it, and fails with it as the error text.
// A space ends what it copies.
func passiveModule(content string) []byte {
	word, _, _ := strings.Cut(content, " ")
	size := byte(len(word))
	code := []byte{
		0, 0x41, 1, 0x41, 0, 0x41, size, 0xfc, 8, 2, 0, // memory.init 2, to address 1
		0xfc, 9, 2, // data.drop 2
		0x41, 0, 0x41, size + 1, 0x10, 0, 0x1a, // fail
		0x41, 1, 0x0b,
	}
	return slices.Concat(
		magic, []byte{1, 0, 0, 0},
		section(1, vec([]byte{0x60, 0, 1, 0x7f}, []byte{0x60, 2, 0x7f, 0x7f, 1, 0x7f})),
		section(2, vec(slices.Concat(text(abi.Module), text("fail"), []byte{0, 1}))),
		section(3, vec([]byte{0})), section(5, vec([]byte{0, 1})),
		section(7, vec(append(text(abi.Memory), 2, 0), append(text(abi.Handle), 0, 1))),
		section(12, []byte{3}), section(10, vec(text(string(code)))),
		section(11, vec([]byte{0, 0x41, 0, 0x0b, 1, '>'}, append([]byte{1}, text("unused")...), append([]byte{1}, text(content)...))),
	)
}

// TestPassiveDataIsNotCompiled: modules that differ only in passive data share compiled code, and every instance reads its own module's data.
func TestPassiveDataIsNotCompiled(t *testing.T) {
	opts := Options{CacheDir: t.TempDir(), Instances: PerAttempt}
	first, second := load(t, passiveModule("one"), opts), load(t, passiveModule("two"), opts)
	if first.Compilation().Cached || !second.Compilation().Cached {
		t.Errorf("got the compilations %+v and %+v, want only the second from the cache", first.Compilation(), second.Compilation())
	}
	for range 2 {
		wantRollback(t, attemptOf(t, first, ""), model.ReasonHandlerError, ">one")
		wantRollback(t, attemptOf(t, second, ""), model.ReasonHandlerError, ">two")
	}
}
