//go:build unix

package guest

import (
	"os"
	"runtime"
	"slices"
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
	yields := make([]int, rounds)
	for i := range int64(rounds) {
		if _, err := w.Write([]byte{0}); err != nil {
			t.Fatal(err)
		}
		for ; reads.Load() <= i; yields[i]++ {
			yield()
		}
	}
	// A round in which the system has preempted the reader's thread can take any number.
	if slices.Sorted(slices.Values(yields))[rounds*3/4] > 10 {
		t.Errorf("the reads needed %v yields", yields)
	}
}
