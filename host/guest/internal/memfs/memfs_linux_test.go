package memfs

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"testing"

	wasi "github.com/tetratelabs/wazero/experimental/sys"
	"github.com/tetratelabs/wazero/experimental/sysfs"
)

type freeOwner struct{}

func (freeOwner) Pay(int)    {}
func (freeOwner) Now() int64 { return 1 }
func (freeOwner) Hold(int)   {}

// Chunks are dirty before and after their use, as recycled ones are.
func (freeOwner) NewChunk() []byte         { return bytes.Repeat([]byte{1}, ChunkSize)[:0] }
func (o freeOwner) FreeChunk(chunk []byte) { copy(chunk, o.NewChunk()[:ChunkSize]) }

// randomCalls returns what a seed's calls gave, and leaves tmp empty. Where a call has several faults, systems differ in which they name,
// so Mkdir and Rename record only whether they failed.
func randomCalls(files wasi.FS, seed uint64) (results []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	paths := []string{"tmp/a", "tmp/b", "tmp/c", "tmp/a/a", "tmp/a/b", "tmp/b/a"}
	modes := []wasi.Oflag{0, wasi.O_CREAT, wasi.O_CREAT | wasi.O_EXCL, wasi.O_TRUNC}
	record := func(values ...any) { results = append(results, fmt.Sprint(values...)) }
	content := rand.NewChaCha8([32]byte{})
	var open []wasi.File
	for range 150 {
		name, other := paths[random.IntN(len(paths))], paths[random.IntN(len(paths))]
		switch random.IntN(6) {
		case 0:
			record(files.Mkdir(name, 0o700) == 0)
		case 1:
			record(files.Rmdir(name+"/.") == 0, files.Rmdir(name), files.Unlink(other))
		case 2:
			record(name == other || files.Rename(name, other) == 0)
		default:
			file, errno := files.OpenFile(name, wasi.O_RDWR|modes[random.IntN(len(modes))], 0o600)
			record(errno)
			if errno == 0 {
				open = append(open, file)
			}
		}
		if len(open) == 0 {
			continue
		}
		file, offset := open[random.IntN(len(open))], random.Int64N(3*ChunkSize)
		buf := make([]byte, random.IntN(2*ChunkSize))
		_, _ = content.Read(buf)
		switch random.IntN(4) {
		case 0:
			record(file.Pwrite(buf, offset))
		case 1:
			record(file.Truncate(offset))
		default:
			n, errno := file.Pread(buf, offset)
			record(n, errno, crc32.ChecksumIEEE(buf))
		}
	}
	removeContents(files, "tmp")
	for _, file := range open {
		record(file.Close())
	}
	return results
}

func removeContents(files wasi.FS, name string) {
	folder, _ := files.OpenFile(name, wasi.O_RDONLY, 0)
	defer folder.Close()
	for entries, _ := folder.Readdir(1); len(entries) > 0; entries, _ = folder.Readdir(1) {
		child := name + "/" + entries[0].Name
		if files.Unlink(child) != 0 {
			removeContents(files, child)
			_ = files.Rmdir(child)
		}
	}
}

func TestTmpBehavesLikeAFolderOnDisk(t *testing.T) {
	disk := sysfs.DirFS(t.TempDir())
	_ = disk.Mkdir("tmp", 0o700)
	for seed := range uint64(20) {
		files := New(NewTree(nil), Space{Bytes: 1 << 30, Files: 1000}, freeOwner{})
		got, want := randomCalls(files, seed), randomCalls(disk, seed)
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("seed %d, call %d: got %s, want %s", seed, i, got[i], want[i])
			}
		}
		if files.used != (Space{}) || files.OpenCount() != 0 {
			t.Fatalf("seed %d: an empty /tmp uses %+v and %d handles", seed, files.used, files.OpenCount())
		}
	}
}

func TestHolesAndRemovedOpenFilesCount(t *testing.T) {
	files := New(NewTree(nil), Space{Bytes: 10, Files: 5}, freeOwner{})
	first, _ := files.OpenFile("tmp/a", wasi.O_RDWR|wasi.O_CREAT, 0)
	second, _ := files.OpenFile("tmp/b", wasi.O_RDWR|wasi.O_CREAT, 0)
	got := fmt.Sprint(first.Truncate(1<<62), first.Truncate(10), files.Unlink("tmp/a"), second.Truncate(1), first.Close(), second.Truncate(10))
	var ok wasi.Errno
	if want := fmt.Sprint(wasi.EIO, ok, ok, wasi.EIO, ok, ok); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
