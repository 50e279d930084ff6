package guest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"parley/internal/runner/meter"
	"parley/sdk/abi"
)

// computeArgs writes an operation into the memory. params alternates names and values.
func (p *proxy) computeArgs(operation, input string, params ...string) []uint64 {
	var list []byte
	for i := 0; i < len(params); i += 2 {
		list = abi.AppendProperty(list, params[i], params[i+1])
	}
	p.put(0, operation)
	p.put(100, string(list))
	p.put(1000, input)
	return []uint64{0, uint64(len(operation)), 100, uint64(len(list)), 1000, uint64(len(input))}
}

func (p *proxy) computed() string {
	b, _ := p.memory().Read(0, uint32(p.call("compute_read", 0, memorySize)))
	return string(b)
}

func TestComputeOutcomeIsReadOnce(t *testing.T) {
	t.Parallel()
	p := newProxy(t, Options{}, dialogInvocation())
	p.put(0, "crc32?hi")
	if n := p.call("compute_run", 0, 5, 0, 0, 6, 2); n != 0 || p.in.hostCalls != 0 {
		t.Fatalf("returned %d and counted %d host calls", n, p.in.hostCalls)
	}
	if n, first, second := p.call("compute_read", 0, 3), p.computed(), p.computed(); n != 4 || first != "\xd8\x93\x2a\xac" || second != "" {
		t.Errorf("read the length %d, then %q, then %q", n, first, second)
	}
	if n, text := p.call("compute_run", p.computeArgs("digest", "", "hash", "MD4")...), p.computed(); n != int64(abi.ErrNotAvailable) || !strings.Contains(text, "SHA-256") {
		t.Errorf("an unknown hash gave %d, %q", n, text)
	}
	p.call("compute_run", p.computeArgs("crc32", "hi")...)
	if p.in.reset(dialogInvocation()); p.computed() != "" {
		t.Error("the next attempt can read the result")
	}
}

func TestComputeEndsAtTheLimits(t *testing.T) {
	t.Parallel()
	for operation, params := range map[string][]string{
		"pbkdf2":       {"hash", "SHA-512", "iterations", "2000000000", "length", "64000"},
		"generate_key": {"bits", "4096"},
	} {
		for want, begin := range map[error]func(*instance){
			meter.ErrFuelExhausted:    func(in *instance) { in.begin(context.Background(), 1_000_000, 0) },
			meter.ErrDeadlineExceeded: func(in *instance) { in.begin(context.Background(), 0, mono()+int64(time.Millisecond)) },
			errReleased: func(in *instance) {
				ctx, cancel := context.WithCancel(context.Background())
				cancel()
				in.begin(ctx, 0, 0)
			},
		} {
			p := newProxy(t, Options{}, dialogInvocation())
			args := p.computeArgs(operation, "password", params...)
			begin(p.in)
			if _, err := p.in.module.ExportedFunction("compute_run").Call(&p.in.call, args...); !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", operation, err, want)
			}
		}
	}
}

func TestComputeResultIsBoundedByTheMemoryLimit(t *testing.T) {
	t.Parallel()
	p := newProxy(t, Options{Limits: Limits{Memory: pageSize}}, dialogInvocation())
	p.call("compute_run", p.computeArgs("compress", strings.Repeat("a", 40_000), "format", "gzip")...)
	member := p.computed()
	if n := p.call("compute_run", p.computeArgs("decompress", member, "format", "gzip")...); n != 0 || len(p.computed()) != 40_000 {
		t.Errorf("one member gave %d", n)
	}
	if n, text := p.call("compute_run", p.computeArgs("decompress", member+member, "format", "gzip")...), p.computed(); n != int64(abi.ErrTooLarge) || !strings.Contains(text, "limits.memory") {
		t.Errorf("two members gave %d, %.60q", n, text)
	}
}

func TestGeneratingAKeyNeedsTheCapabilityRandom(t *testing.T) {
	t.Parallel()
	p := newProxy(t, Options{Confined: true}, dialogInvocation())
	if _, err := p.in.module.ExportedFunction("compute_run").Call(&p.in.call, p.computeArgs("generate_key", "", "curve", "P-256")...); !errors.Is(err, errDenied) {
		t.Errorf("got %v, want %v", err, errDenied)
	}
}
