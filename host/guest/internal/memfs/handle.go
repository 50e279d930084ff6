package memfs

import (
	"io"
	"slices"

	wasi "github.com/tetratelabs/wazero/experimental/sys"
	"github.com/tetratelabs/wazero/sys"
)

// handle is an open file or folder. It implements wazero's File.
type handle struct {
	wasi.UnimplementedFile

	fs                         *FS
	node                       *node // nil after Close, and after Reset if it was temporary
	canRead, canWrite, appends bool
	offset                     int64
	lastListed                 string // a name rather than an index, so that removing entries during a listing skips none
}

// position is an offset in a file. go vet expects a method Seek whose parameter is spelled int64 to be that of io.Seeker.
type position = int64

func (h *handle) Stat() (sys.Stat_t, wasi.Errno) {
	if h.node == nil {
		return sys.Stat_t{}, wasi.EBADF
	}
	return h.fs.current(h.node).stat(), 0
}

func (h *handle) Ino() (sys.Inode, wasi.Errno) {
	stat, errno := h.Stat()
	return stat.Ino, errno
}

func (h *handle) IsDir() (bool, wasi.Errno) {
	stat, errno := h.Stat()
	return stat.Mode.IsDir(), errno
}

func (h *handle) IsAppend() bool { return h.appends }

func (h *handle) SetAppend(appends bool) wasi.Errno {
	h.appends = appends
	return 0
}

// checkAccess checks a read or write at offset, which the handle's mode must allow.
func (h *handle) checkAccess(allowed bool, offset int64) wasi.Errno {
	switch {
	case h.node == nil:
		return wasi.EBADF
	case h.node.isFolder:
		return wasi.EISDIR
	case !allowed:
		return wasi.EBADF
	case offset < 0:
		return wasi.EINVAL
	}
	return 0
}

func (h *handle) Read(buf []byte) (int, wasi.Errno) {
	n, errno := h.Pread(buf, h.offset)
	h.offset += int64(n)
	return n, errno
}

func (h *handle) Pread(buf []byte, offset int64) (int, wasi.Errno) {
	if errno := h.checkAccess(h.canRead, offset); errno != 0 {
		return 0, errno
	}
	available := max(h.node.size-offset, 0)
	buf = buf[:min(int64(len(buf)), available)]
	for done := 0; done < len(buf); {
		n := h.node.readChunk(buf[done:], offset+int64(done))
		h.fs.owner.Pay(n)
		done += n
	}
	return len(buf), 0
}

func (h *handle) Write(data []byte) (int, wasi.Errno) {
	if h.appends && h.node != nil {
		h.offset = h.node.size
	}
	n, errno := h.Pwrite(data, h.offset)
	h.offset += int64(n)
	return n, errno
}

// Pwrite writes all of data or nothing.
func (h *handle) Pwrite(data []byte, offset int64) (int, wasi.Errno) {
	if errno := h.checkAccess(h.canWrite, offset); errno != 0 || len(data) == 0 {
		return 0, errno
	}
	end := offset + int64(len(data))
	if end < offset { // overflow
		return 0, wasi.EINVAL
	}
	if errno := h.fs.resize(h.node, max(end, h.node.size)); errno != 0 {
		return 0, errno
	}
	for done := 0; done < len(data); {
		written, allocated := h.node.writeChunk(h.fs.owner, data[done:], offset+int64(done))
		h.fs.owner.Pay(written + allocationCost*allocated)
		done += written
	}
	return len(data), 0
}

func (h *handle) Truncate(size int64) wasi.Errno {
	if errno := h.checkAccess(h.canWrite, size); errno != 0 {
		return errno
	}
	return h.fs.resize(h.node, size)
}

// Seek also restarts the listing of a folder.
func (h *handle) Seek(offset position, whence int) (position, wasi.Errno) {
	if h.node == nil {
		return 0, wasi.EBADF
	}
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		offset += h.offset
	case io.SeekEnd:
		offset += h.node.size
	default:
		return 0, wasi.EINVAL
	}
	if offset < 0 {
		return 0, wasi.EINVAL
	}
	h.offset, h.lastListed = offset, ""
	return offset, 0
}

func (h *handle) Readdir(most int) ([]wasi.Dirent, wasi.Errno) {
	if h.node == nil || !h.node.isFolder {
		return nil, wasi.EBADF
	}
	folder := h.fs.current(h.node)
	next, stillThere := folder.find(h.lastListed)
	if stillThere {
		next++
	}
	children := folder.children[next:]
	if most > 0 {
		children = children[:min(most, len(children))]
	}
	h.fs.owner.Pay(entryCost * len(children))
	entries := make([]wasi.Dirent, len(children))
	for i, child := range children {
		entries[i] = wasi.Dirent{Ino: child.inode, Name: child.name, Type: child.mode()}
		h.lastListed = child.name
	}
	return entries, 0
}

func (h *handle) Utimens(accessed, modified int64) wasi.Errno {
	if h.node == nil {
		return wasi.EBADF
	}
	return setTimes(h.fs.changeable(h.node), accessed, modified)
}

func (h *handle) Close() wasi.Errno {
	if h.node != nil && h.node.writable {
		h.node.handles--
		h.fs.freeIfUnused(h.node)
	}
	h.node = nil
	h.fs.open = slices.DeleteFunc(h.fs.open, func(other *handle) bool { return other == h })
	return 0
}
