package cli

import (
	"crypto/rand"
	"encoding/hex"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
)

// BenchmarkNamespace exports and imports 100 MB and 1 GB of 1 kB messages, of which a tenth are jobs. Each command is a process.
func BenchmarkNamespace(b *testing.B) {
	binary, err := compiled.Parley(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	server, file := redistest.Start(b), filepath.Join(b.TempDir(), "export")
	measure := func(megabytes int) (total time.Duration) {
		fillNamespace(b, server.URL(), megabytes)
		for _, verb := range []string{"export", "import"} {
			cmd, start := exec.Command(binary, "namespace", verb, file, "--redis", server.URL()), time.Now()
			if out, err := cmd.CombinedOutput(); err != nil {
				b.Fatalf("%v: %s", err, out)
			}
			took, peakMiB := time.Since(start), cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10
			b.Logf("%s of %d MB: %.1f s, %.1f CPU-s, %d MiB", verb, megabytes, took.Seconds(), cmd.ProcessState.UserTime().Seconds(), peakMiB)
			if total += took; peakMiB > 256 {
				b.Error("that is more than 256 MiB")
			}
			server.Client(b).FlushAllAsync(b.Context())
		}
		return total
	}
	for b.Loop() {
		if small, large := measure(100), measure(1000); large > 12*small {
			b.Errorf("1 GB took %v, more than twelve times %v", large, small)
		}
	}
}

func fillNamespace(b *testing.B, url string, megabytes int) {
	c, err := client.Open(b.Context(), client.Options{URL: url})
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	plain, jobs := broker.DefaultQueue("plain", false), broker.DefaultQueue("jobs", false)
	jobs.Jobs, jobs.OnDeadLetter = broker.DefaultJobs(), "park"
	_, err = inclient.Store(c).Apply(b.Context(), broker.Definitions{Queues: []broker.QueueSettings{plain, jobs}}, false)
	for i := 0; err == nil && i < megabytes; i++ {
		queue, messages, random := plain.Name, make([]broker.Outgoing, 1000), make([]byte, 500)
		if i%10 == 0 {
			queue = jobs.Name
		}
		for k := range messages {
			_, _ = rand.Read(random) // never fails
			messages[k].Body = hex.AppendEncode(nil, random)
		}
		_, err = inclient.Store(c).Send(b.Context(), queue, messages...)
	}
	if err != nil {
		b.Fatal(err)
	}
}
