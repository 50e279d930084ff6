package guest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"
	"golang.org/x/sys/unix"

	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
	"parley/sdk/abi"
)

const dataModulePages = 40

// dataModule has those data segments. Its start function copies the byte at 70,000 to address 0.
func dataModule(counted bool, segments ...[]byte) []byte {
	var count []byte
	if counted {
		count = section(dataCountSection, uleb(len(segments)))
	}
	start := slices.Concat([]byte{0, opI32Const, 0}, constant(70_000), []byte{0x2d, 0, 0, 0x3a, 0, 0, opEnd})
	return slices.Concat(
		magic, []byte{1, 0, 0, 0},
		section(1, vec([]byte{0x60, 0, 1, 0x7f}, []byte{0x60, 0, 0})), section(3, vec([]byte{0}, []byte{1})), section(5, vec([]byte{0, dataModulePages})),
		section(7, vec(append(text(abi.Memory), 2, 0), append(text(abi.Handle), 0, 0))), section(8, []byte{1}),
		count, section(10, vec(text("\x00\x41\x00\x0b"), text(string(start)))), section(dataSection, vec(segments...)),
	)
}

// constant is i32.const in its longest encoding.
func constant(n int32) []byte {
	return []byte{opI32Const, byte(n) | 0x80, byte(n>>7) | 0x80, byte(n>>14) | 0x80, byte(n>>21) | 0x80, byte(n>>28) & 0x7f}
}

// segmentAt is an active segment that repeats pattern.
func segmentAt(at int32, size int, pattern string) []byte {
	return slices.Concat([]byte{0}, constant(at), []byte{opEnd}, text(strings.Repeat(pattern, size)[:size]))
}

var largeSegment = segmentAt(66_000, minSharedData, "abcdefg")

// startInstance returns a new instance and its memory, grown by a page.
func startInstance(t *testing.T, p *Plugin) (*instance, []byte) {
	t.Helper()
	in, err := p.instantiate(t.Context(), nil, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(in.close)
	if _, ok := in.module.Memory().Grow(1); !ok {
		t.Fatal("the memory does not grow")
	}
	memory, _ := in.module.Memory().Read(0, in.module.Memory().Size())
	return in, memory
}

// referenceMemory is what startInstance must return: the memory that wazero gives the original module.
func referenceMemory(t *testing.T, wasm []byte) []byte {
	t.Helper()
	r := wazero.NewRuntimeWithConfig(t.Context(), wazero.NewRuntimeConfigInterpreter().WithCoreFeatures(features))
	defer r.Close(t.Context())
	m, err := r.Instantiate(t.Context(), wasm)
	if err != nil {
		t.Fatal(err)
	}
	memory, _ := m.Memory().Read(0, m.Memory().Size())
	return slices.Concat(memory, make([]byte, pageSize))
}

// wantIsolation overwrites the memory of each instance, and checks that earlier, later and recycled ones have their initial content.
func wantIsolation(t *testing.T, p *Plugin, want []byte) {
	t.Helper()
	_, earlier := startInstance(t, p)
	for round := range 4 {
		in, memory := startInstance(t, p)
		if !bytes.Equal(memory, want) {
			t.Fatalf("round %d: the initial memory is wrong", round)
		}
		copy(memory, bytes.Repeat([]byte{0xff}, len(memory)))
		if round%2 == 1 {
			in.close()
		}
	}
	if !bytes.Equal(earlier, want) {
		t.Error("an instance sees the writes of another")
	}
}

func TestSharedDataKeepsSemantics(t *testing.T) {
	t.Parallel()
	formula := slices.Concat([]byte{0}, constant(70_000), constant(1), []byte{0x6a, opEnd}, text("sum"))
	for name, c := range map[string]struct {
		wasm   []byte
		shared bool
	}{
		"one segment":      {dataModule(false, largeSegment), true},
		"out of order":     {dataModule(false, largeSegment, segmentAt(300_000, 9, "x"), segmentAt(0, 5, "y"), segmentAt(9, 0, "")), true},
		"overlapping":      {dataModule(false, segmentAt(65_990, 99, "x"), largeSegment, segmentAt(69_999, 9000, "y\x00")), true},
		"up to the end":    {dataModule(false, segmentAt(dataModulePages*pageSize-minSharedData, minSharedData, "x")), true},
		"small":            {dataModule(false, segmentAt(66_000, minSharedData-1, "x")), false},
		"far apart":        {dataModule(false, largeSegment, segmentAt(2<<20, 1, "x")), false},
		"data count":       {dataModule(true, largeSegment), false},
		"passive":          {dataModule(false, largeSegment, append([]byte{1}, text("\x41\x00\x0b\x00")...)), false},
		"computed address": {dataModule(false, largeSegment, formula), false},
		"no segments":      {dataModule(false), false},
	} {
		t.Run(name, func(t *testing.T) {
			p := load(t, c.wasm, Options{})
			if shared := p.program.data != nil; shared != c.shared {
				t.Errorf("shared is %t, want %t", shared, c.shared)
			}
			wantIsolation(t, p, referenceMemory(t, c.wasm))
		})
	}
}

func TestDataOutOfBoundsIsRejected(t *testing.T) {
	t.Parallel()
	const end = dataModulePages * pageSize
	for _, last := range [][]byte{segmentAt(end-1, 2, "x"), segmentAt(end+1, 0, ""), segmentAt(-1, 1, "x")} {
		_, err := Load(t.Context(), dataModule(false, segmentAt(0, end/2, "a"), last), Options{})
		if err == nil || !strings.Contains(err.Error(), "out of bounds") {
			t.Errorf("segment %x: got %v, want an access out of bounds", last, err)
		}
	}
}

func TestModulesWithTheSameCodeKeepTheirOwnData(t *testing.T) {
	t.Parallel()
	opts := Options{CacheDir: t.TempDir()}
	for i, pattern := range []string{"one", "two"} {
		wasm := dataModule(false, segmentAt(66_000, minSharedData, pattern))
		p := load(t, wasm, opts)
		if cached := p.Compilation().Cached; cached != (i > 0) {
			t.Errorf("module %s: cached is %t", pattern, cached)
		}
		wantIsolation(t, p, referenceMemory(t, wasm))
	}
}

// copiedKiB is how much of an instance's mapping of the data is no longer shared. It is "" without such a mapping.
func copiedKiB(t *testing.T, in *instance) string {
	t.Helper()
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	address := strings.TrimPrefix(fmt.Sprintf("%p", &in.memory.buf[in.memory.data.at]), "0x")
	if found := regexp.MustCompile(`(?m)^` + address + `-.*parley-data(?s:.*?)^Anonymous: +(\d+)`).FindSubmatch(smaps); found != nil {
		return string(found[1])
	}
	return ""
}

func TestInstancesCopyOnlyThePagesTheyWrite(t *testing.T) {
	t.Parallel()
	p := load(t, dataModule(false, largeSegment), Options{})
	for _, kind := range []string{"new", "recycled"} {
		in, memory := startInstance(t, p)
		memory[100_000]++
		if got, want := copiedKiB(t, in), fmt.Sprint(os.Getpagesize()>>10); got != want {
			t.Errorf("a %s memory copied %q KiB, want %s", kind, got, want)
		}
		in.close()
	}
}

func TestSharedDataIsSealed(t *testing.T) {
	t.Parallel()
	data := load(t, dataModule(false, largeSegment), Options{}).program.data
	_, write := data.file.WriteAt([]byte{1}, 0)
	_, mapping := unix.Mmap(int(data.file.Fd()), 0, data.size(), unix.PROT_WRITE, unix.MAP_SHARED)
	for name, err := range map[string]error{"write": write, "shared mapping": mapping, "shrink": data.file.Truncate(0), "grow": data.file.Truncate(1 << 20)} {
		if !os.IsPermission(err) {
			t.Errorf("%s: got %v, want EPERM", name, err)
		}
	}
}

func TestInstancesThatShareDataHaveTheirOwnSeeds(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	p := load(t, goGuest(t, "testdata/leaky"), Options{Instances: PerAttempt})
	if p.program.data == nil {
		t.Fatal("a Go module does not share its data")
	}
	seen := map[string]bool{}
	for range 4 {
		res := attemptOf(t, p, "seeded")
		wantRollback(t, res, model.ReasonHandlerError, "drew ")
		seen[res.Settlement.FailText] = true
	}
	if len(seen) != 4 {
		t.Errorf("four instances drew only %v", seen)
	}
}

func TestBudgetCountsSharedData(t *testing.T) {
	t.Parallel()
	budget, wasm := NewBudget(1<<30), dataModule(false, segmentAt(66_000, minSharedData, "budget"))
	p := load(t, wasm, Options{Budget: budget})
	load(t, wasm, Options{Budget: budget})
	if got := budget.code - p.program.module.Cost.MachineCode; got < minSharedData || got >= 2*minSharedData {
		t.Errorf("the budget counts %d bytes for the file, want one copy of %d", got, minSharedData)
	}
	if got := p.footprint.bytes.Load(); got != dataModulePages*pageSize {
		t.Errorf("the budget counts %d bytes for an instance, which can write all its %d", got, dataModulePages*pageSize)
	}
}

// dataHandles counts this process's descriptors and mappings of shared data.
func dataHandles(t *testing.T) int {
	t.Helper()
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		t.Fatal(err)
	}
	descriptors, _ := filepath.Glob("/proc/self/fd/*")
	for _, path := range descriptors {
		target, _ := os.Readlink(path)
		maps = append(maps, target...)
	}
	return bytes.Count(maps, []byte("parley-data"))
}

func TestSharedDataIsFreed(t *testing.T) {
	handles, mapped := dataHandles(t), mappings.Load()
	wasm := dataModule(false, segmentAt(0, minSharedData, "freed"))
	t.Run("started", func(t *testing.T) {
		load(t, wasm, Options{})
		in, _ := startInstance(t, load(t, wasm, Options{}))
		in.close()
		if got := dataHandles(t) - handles; got != 4 {
			t.Errorf("%d handles, want a descriptor, its mapping, and one for each instance", got)
		}
	})
	if _, err := Check(wasm, Options{Limits: Limits{Memory: 1 << 20}}); err == nil {
		t.Error("a module beyond its memory limit is accepted")
	}
	if _, err := Load(t.Context(), bytes.Replace(wasm, []byte("\x00\x41\x00\x0b"), []byte("\x00\x42\x00\x0b"), 1), Options{}); err == nil {
		t.Error("an ill-typed module compiles")
	}
	if dataHandles(t) != handles || mappings.Load() != mapped {
		t.Errorf("%d handles and %d mappings leaked", dataHandles(t)-handles, mappings.Load()-mapped)
	}
}

func TestLargePassiveDataIsOutsideOfTheHeap(t *testing.T) {
	before := mappings.Load()
	p, err := Load(t.Context(), passiveModule("large"+strings.Repeat(" ", minMappedSegment)), Options{CacheDir: compiled.Dir()})
	if err != nil {
		t.Fatal(err)
	}
	wantRollback(t, attemptOf(t, p, ""), model.ReasonHandlerError, ">large")
	if g := p.program; g.heapBytes >= minMappedSegment || g.mappedBytes() < minMappedSegment {
		t.Errorf("%d bytes are in the heap, and %d are mapped", g.heapBytes, g.mappedBytes())
	}
	if err := p.Close(t.Context()); err != nil || mappings.Load() > before {
		t.Errorf("%d mappings leaked; error: %v", mappings.Load()-before, err)
	}
}

func TestDataIsCopiedWhereItCannotBeShared(t *testing.T) {
	wasm := dataModule(false, segmentAt(66_000, minSharedData, "copied"))
	want := referenceMemory(t, wasm)
	t.Run("no file", func(t *testing.T) {
		var limit unix.Rlimit
		if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
			t.Fatal(err)
		}
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}); err != nil {
			t.Fatal(err)
		}
		g, err := programOf(wasm, compiled.Dir(), false)
		if err := errors.Join(err, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = g.release() })
		p := load(t, wasm, Options{})
		if p.program.data != nil {
			t.Fatal("the file was created")
		}
		wantIsolation(t, p, want)
	})
	t.Run("too many mappings", func(t *testing.T) {
		p := load(t, wasm, Options{})
		mappings.Add(maxSharing)
		defer mappings.Add(-maxSharing)
		if in, _ := startInstance(t, p); copiedKiB(t, in) != "" {
			t.Error("the data is mapped")
		}
		wantIsolation(t, p, want)
	})
	t.Run("no reservation", func(t *testing.T) {
		l := linear{limit: 1 << 62, data: load(t, wasm, Options{}).program.data}
		defer l.Free()
		if memory := l.Allocate(0, l.limit).Reallocate(uint64(len(want))); l.mapped || !bytes.Equal(memory[1:], want[1:]) {
			t.Errorf("mapped is %t, or the initial memory is wrong", l.mapped)
		}
	})
}

// FuzzCutData checks that cutData reads whatever the meter accepts, and that it removes all of the data.
func FuzzCutData(f *testing.F) {
	f.Add(dataModule(false, segmentAt(70, 3, "a"), segmentAt(71, 3, "b")))
	f.Add(dataModule(false, segmentAt(-1, 1, "a")))
	f.Add(passiveModule("a"))
	f.Fuzz(func(t *testing.T, wasm []byte) {
		m, err := decode(wasm)
		if err != nil {
			return
		}
		without, segments := cutData(m.Bytes)
		if len(segments) == 0 {
			return
		}
		if again, _ := cutData(without); again != nil {
			t.Error("a data section is left")
		}
		for _, s := range segments {
			if s.at < 0 || s.at >= 1<<31 {
				t.Errorf("a segment at %d", s.at)
			}
		}
	})
}
