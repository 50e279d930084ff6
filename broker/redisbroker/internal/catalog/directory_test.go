package catalog

import (
	"errors"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// TestADirectoryThatCannotBeReadIsReadAgain: what was understood of it so far is not taken for all of it.
func TestADirectoryThatCannotBeReadIsReadAgain(t *testing.T) {
	d := NewDirectory(nil, nil)
	refused(t, d, broker.ErrCorrupt, map[string]string{"m///t/a": "{"})
}

// refused has a directory read records that it cannot.
func refused(t *testing.T, d *Directory, want error, all map[string]string) {
	t.Helper()
	if err := d.fill(7, record.Stamp(7, ""), all); !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
	if d.Now().Version != "" || d.Now().queues != nil {
		t.Errorf("version %q with %d queues is kept", d.Now().Version, len(d.Now().queues))
	}
}

// TestABrokenDirectoryReplacesNothing that was known.
func TestABrokenDirectoryReplacesNothing(t *testing.T) {
	d := NewDirectory(nil, nil)
	if err := d.fill(6, record.Stamp(6, ""), map[string]string{"q/a": `{"Number":"00000001"}`, "s///A": `{"Name":"//A","Queue":"a"}`}); err != nil {
		t.Fatal(err)
	}
	if err := d.fill(7, record.Stamp(7, ""), map[string]string{"q/b": `{"Number":"00000002"}`, "s///A": "{"}); !errors.Is(err, broker.ErrCorrupt) {
		t.Errorf("got %v", err)
	}
	if d.Now().Version != record.Stamp(6, "") || d.Now().queues["a"].Number != "00000001" || len(d.Now().queues) != 1 || d.Now().services["//A"].Queue != "a" {
		t.Errorf("version %q, queues %v, services %v: want those from before", d.Now().Version, d.Now().queues, d.Now().services)
	}
}
