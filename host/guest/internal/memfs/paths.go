package memfs

import (
	"io/fs"
	"path"
	"strings"

	wasi "github.com/tetratelabs/wazero/experimental/sys"
	"github.com/tetratelabs/wazero/sys"

	"parley/internal/runner/packed"
)

// place is the result of resolving a path.
type place struct {
	path       string // absolute and clean
	parent     *node
	name       string
	node       *node // nil: the name is free
	onlyFolder bool  // the path ended with a slash
}

// locate follows a path, whose last part need not exist.
func (f *FS) locate(name string) (place, wasi.Errno) {
	if len(name) > packed.MaxPathBytes {
		return place{}, wasi.ENAMETOOLONG
	}
	if strings.ContainsRune(name, 0) {
		return place{}, wasi.EINVAL
	}
	at := place{path: path.Clean("/" + name), parent: f.tree.root, node: f.tree.root, onlyFolder: strings.HasSuffix(name, "/")}
	if at.path == "/" {
		return at, 0
	}
	for part := range strings.SplitSeq(at.path[1:], "/") {
		f.owner.Pay(entryCost)
		switch {
		case at.node == nil:
			return at, f.reportMissing(at)
		case !at.node.isFolder:
			return at, wasi.ENOTDIR
		case len(part) > packed.MaxNameBytes:
			return at, wasi.ENAMETOOLONG
		}
		at.parent, at.name, at.node = at.node, part, f.child(at.node, part)
	}
	if at.onlyFolder && at.node != nil && !at.node.isFolder {
		return at, wasi.ENOTDIR
	}
	return at, 0
}

func (f *FS) child(folder *node, name string) *node {
	folder = f.current(folder)
	if index, found := folder.find(name); found {
		return folder.children[index]
	}
	return nil
}

// existing follows a path to a file or folder.
func (f *FS) existing(name string) (place, wasi.Errno) {
	at, errno := f.locate(name)
	if errno == 0 && at.node == nil {
		return at, f.reportMissing(at)
	}
	return at, errno
}

// removable follows a path to a temporary file or folder.
func (f *FS) removable(name string) (place, wasi.Errno) {
	at, errno := f.existing(name)
	switch {
	case errno != 0:
		return at, errno
	case path.Base(name) == ".":
		return at, wasi.EINVAL
	case !at.node.writable:
		return at, f.rejectChange(at)
	}
	return at, 0
}

func (f *FS) reportMissing(at place) wasi.Errno {
	f.Missing = at.path
	return wasi.ENOENT
}

func (f *FS) rejectChange(at place) wasi.Errno {
	f.ReadOnly = at.path
	return wasi.EROFS
}

// OpenFile implements wazero's FS.
func (f *FS) OpenFile(name string, flags wasi.Oflag, _ fs.FileMode) (wasi.File, wasi.Errno) {
	if len(f.open) >= MaxOpen {
		return nil, f.exceed(OpenFiles)
	}
	at, errno := f.locate(name)
	if errno != 0 {
		return nil, errno
	}
	has := func(flag wasi.Oflag) bool { return flags&flag != 0 }
	h := &handle{fs: f, node: at.node, canRead: !has(wasi.O_WRONLY), canWrite: has(wasi.O_WRONLY | wasi.O_RDWR), appends: has(wasi.O_APPEND)}
	changes := h.canWrite || has(wasi.O_TRUNC)
	switch {
	case at.node == nil && !has(wasi.O_CREAT):
		errno = f.reportMissing(at)
	case at.node == nil && at.onlyFolder:
		errno = wasi.EISDIR
	case at.node == nil:
		h.node, errno = f.create(at, false)
	case has(wasi.O_CREAT) && has(wasi.O_EXCL):
		errno = wasi.EEXIST
	case at.node.isFolder && (changes || has(wasi.O_CREAT)):
		errno = wasi.EISDIR
	case !at.node.isFolder && has(wasi.O_DIRECTORY):
		errno = wasi.ENOTDIR
	case changes && !at.node.writable:
		errno = f.rejectChange(at)
	case has(wasi.O_TRUNC):
		errno = f.resize(at.node, 0)
	}
	if errno != 0 {
		return nil, errno
	}
	if h.node.writable {
		h.node.handles++
	}
	f.open = append(f.open, h)
	return h, 0
}

// Stat implements wazero's FS.
func (f *FS) Stat(name string) (sys.Stat_t, wasi.Errno) {
	at, errno := f.existing(name)
	if errno != 0 {
		return sys.Stat_t{}, errno
	}
	return f.current(at.node).stat(), 0
}

// Lstat implements wazero's FS.
func (f *FS) Lstat(name string) (sys.Stat_t, wasi.Errno) { return f.Stat(name) }

// Readlink implements wazero's FS. EINVAL tells callers such as realpath that an entry is no link.
func (f *FS) Readlink(name string) (string, wasi.Errno) {
	if _, errno := f.existing(name); errno != 0 {
		return "", errno
	}
	return "", wasi.EINVAL
}

// Mkdir implements wazero's FS.
func (f *FS) Mkdir(name string, _ fs.FileMode) wasi.Errno {
	at, errno := f.locate(name)
	switch {
	case errno != 0:
		return errno
	case at.node != nil:
		return wasi.EEXIST
	}
	_, errno = f.create(at, true)
	return errno
}

// Rmdir implements wazero's FS.
func (f *FS) Rmdir(name string) wasi.Errno { return f.removePath(name, true) }

// Unlink implements wazero's FS.
func (f *FS) Unlink(name string) wasi.Errno { return f.removePath(name, false) }

func (f *FS) removePath(name string, asFolder bool) wasi.Errno {
	at, errno := f.removable(name)
	if errno != 0 {
		return errno
	}
	return f.removeAs(at, asFolder)
}

// removeAs removes an entry if it is a file, or with asFolder an empty folder.
func (f *FS) removeAs(at place, asFolder bool) wasi.Errno {
	switch {
	case at.node.isFolder && !asFolder:
		return wasi.EISDIR
	case !at.node.isFolder && asFolder:
		return wasi.ENOTDIR
	case len(at.node.children) > 0:
		return wasi.ENOTEMPTY
	}
	f.remove(at)
	return 0
}

// Rename implements wazero's FS.
func (f *FS) Rename(oldName, newName string) wasi.Errno {
	from, errno := f.removable(oldName)
	if errno != 0 {
		return errno
	}
	to, errno := f.locate(newName)
	switch {
	case errno != 0 || to.node == from.node:
		return errno
	case to.node != nil && !to.node.writable:
		return f.rejectChange(to)
	case strings.HasPrefix(to.path, from.path+"/"):
		return wasi.EINVAL
	case to.onlyFolder && !from.node.isFolder:
		return wasi.ENOTDIR
	}
	if to.node != nil {
		if errno := f.removeAs(to, from.node.isFolder); errno != 0 {
			return errno
		}
	}
	f.detach(from)
	f.attach(to, from.node)
	return 0
}

// Utimens implements wazero's FS.
func (f *FS) Utimens(name string, accessed, modified int64) wasi.Errno {
	at, errno := f.existing(name)
	if errno != 0 {
		return errno
	}
	return setTimes(f.changeable(at.node), accessed, modified)
}

func setTimes(n *node, accessed, modified int64) wasi.Errno {
	if !n.writable {
		return wasi.EROFS
	}
	if accessed != wasi.UTIME_OMIT {
		n.accessed = accessed
	}
	if modified != wasi.UTIME_OMIT {
		n.modified = modified
	}
	return 0
}
