//go:build unix

package guest

import (
	"os"
	"runtime"
	"sync/atomic"
	"testing"
)

// TestYieldWakesNetworkReaders occupies the only processor. With runtime.Gosched the reader would wait up to 10 ms, or thousands of yields.
func TestYieldWakesNetworkReaders(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	var reads atomic.Int64
	go func() {
		for b := []byte{0}; ; reads.Add(1) {
			if _, err := r.Read(b); err != nil {
				return
			}
		}
	}()
	const rounds = 50
	yields := 0
	for i := range int64(rounds) {
		if _, err := w.Write([]byte{0}); err != nil {
			t.Fatal(err)
		}
		for ; reads.Load() <= i; yields++ {
			yield()
		}
	}
	if yields > 10*rounds {
		t.Errorf("%d reads needed %d yields", rounds, yields)
	}
}
