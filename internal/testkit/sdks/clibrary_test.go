//go:build sdks

package sdks

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
)

// TestTheCLibraryKeepsToItsMemory: malloc and the SDK share one memory, whoever comes first.
func TestTheCLibraryKeepsToItsMemory(t *testing.T) {
	wasm, err := compileC(t, `#include <stdlib.h>
#include <string.h>

static int32_t handle(void) {
	parley_bytes body = parley_message_body(0);
	for (int i = 0; i < 40; i++) {
		void *own = malloc(10000);
		if (!own) return PARLEY_ROLLBACK;
		memset(own, 'x', 10000);
		memset(parley_alloc(10000), 'y', 10000);
	}
	PARLEY_TRY(parley_dialog_send(PARLEY_NONE, PARLEY_NONE, PARLEY_NONE, body));
	return PARLEY_COMMIT;
}`)
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, guest.Options{})
	body := []byte(strings.Repeat("body", 30_000))
	for range 3 {
		want(t, run(t, p, said("t", body)), model.Effect{Kind: model.EffectSend, Conversation: "c-1", Message: broker.Outgoing{Body: body}})
	}
}
