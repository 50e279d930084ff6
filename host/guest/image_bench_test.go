//go:build linux

package guest

import (
	"bytes"
	"context"
	"os"
	"syscall"
	"testing"

	"parley/host"
)

// BenchmarkImage measures what a new instance of a Go plugin costs beside the ways to bring back the memory of one that has started: all of it copied,
// and mapped anew from a file so that only the pages are lost that an attempt wrote. RATIONALE.md says why Parley does neither for Go.
func BenchmarkImage(b *testing.B) {
	p := load(b, goGuest(b, triage), Options{})
	in, err := p.instantiate(context.Background(), nil, 0, nil)
	if err != nil {
		b.Fatal(err)
	}
	memory, _ := in.module.Memory().Read(0, in.module.Memory().Size())
	image := bytes.Clone(memory)
	written := writtenPages(b, p)
	in.close()

	b.Run("anew", func(b *testing.B) {
		for b.Loop() {
			in, err := p.instantiate(context.Background(), nil, 0, nil)
			if err != nil {
				b.Fatal(err)
			}
			in.close()
		}
	})
	b.Run("copied", func(b *testing.B) {
		to := make([]byte, len(image))
		for b.Loop() {
			copy(to, image)
		}
		b.ReportMetric(float64(len(image))/(1<<20), "MiB")
	})
	b.Run("mapped", func(b *testing.B) {
		file := imageFile(b, image)
		for b.Loop() {
			mapped, err := syscall.Mmap(int(file.Fd()), 0, len(image), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE)
			if err != nil {
				b.Fatal(err)
			}
			for i := range written {
				mapped[i*systemPage]++
			}
			if err := syscall.Munmap(mapped); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(written), "pages")
	})
}

const systemPage = 4096

// writtenPages is how many pages an attempt with a webhook leaves other than it found them.
func writtenPages(b *testing.B, p *Plugin) (n int) {
	in, err := p.instantiate(context.Background(), nil, 0, nil)
	if err != nil {
		b.Fatal(err)
	}
	defer in.close()
	before, _ := in.module.Memory().Read(0, in.module.Memory().Size())
	before = bytes.Clone(before)
	var res host.Result
	if !in.run(context.Background(), webhooks(b)[0], &res) {
		b.Fatal(res.Settlement.FailText)
	}
	after, _ := in.module.Memory().Read(0, in.module.Memory().Size())
	for i := 0; i < len(after); i += systemPage {
		if i >= len(before) || !bytes.Equal(before[i:i+systemPage], after[i:i+systemPage]) {
			n++
		}
	}
	return n
}

func imageFile(b *testing.B, image []byte) *os.File {
	file, err := os.CreateTemp("/dev/shm", "image")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = file.Close() })
	_ = os.Remove(file.Name())
	if _, err := file.Write(image); err != nil {
		b.Fatal(err)
	}
	return file
}
