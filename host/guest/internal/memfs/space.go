// Package memfs is the file system of a guest: its module's packed files, which are read-only, and the temporary files that it creates in any
// folder. Both are in memory. It implements wazero's file system interface, and has no links.
package memfs

import (
	"slices"
	"strings"

	wasi "github.com/tetratelabs/wazero/experimental/sys"
	"github.com/tetratelabs/wazero/sys"
)

// MaxOpen is how many files and folders an instance can have open.
const MaxOpen = 256

// Costs of work, as the number of bytes that could be copied in the same time.
const (
	entryCost      = 1024 // of finding, listing or creating an entry
	allocationCost = 16   // of each new byte, for page faults and garbage collection
	pointerBytes   = 8
	sliceBytes     = 24
)

// Owner is the instance that uses a file system.
type Owner interface {
	// Pay charges for work that equals copying n bytes. It may panic to stop the guest; only Close and Reset may be called after that.
	Pay(n int)
	// Now returns the guest's time in Unix nanoseconds.
	Now() int64
	// Hold accounts for n more bytes of the Go heap, until Reset. Like NewChunk, it may wait, and panic as Pay does.
	Hold(n int)
	// NewChunk returns an empty buffer with a capacity of ChunkSize, which is valid until FreeChunk or Reset.
	NewChunk() []byte
	// FreeChunk takes back a result of NewChunk.
	FreeChunk(chunk []byte)
}

// Space is an amount of temporary files. Folders count as files.
type Space struct {
	Bytes int64
	Files int
}

// Limit names a limit that a call has run into. wazero has no error numbers for these, so the call returns EIO, which means nothing else here.
type Limit int

// The limits. Zero is none.
const (
	TempBytes Limit = iota + 1
	TempFiles
	OpenFiles
)

// Report describes the use of a file system since its last Reset.
type Report struct {
	Peak     Space
	Exceeded Limit  // the last limit that a call ran into
	Missing  string // the last path that was not found
	ReadOnly string // the last path that could not be changed
}

// FS is the file system of one instance. It is not safe for concurrent use.
type FS struct {
	wasi.UnimplementedFS
	Report

	tree        *Tree
	owner       Owner
	limit, used Space
	changed     map[*node]*node // its own copies of the folders of tree; nil until one is changed
	kept        map[*node]*node // what Reset makes of changed
	heap, held  int64           // bytes of the first chunks of files, and how many the owner holds for them
	lastInode   sys.Inode
	open        []*handle
}

// New returns a file system with the files of tree and an empty /tmp.
func New(tree *Tree, limit Space, owner Owner) *FS {
	return &FS{tree: tree, limit: limit, owner: owner, lastInode: tree.lastInode}
}

// Reset removes the temporary files. Their open handles fail from now on, but keep their descriptors: a guest that still has one must not reach a later file with it.
func (f *FS) Reset() {
	f.Report = Report{}
	if f.changed == nil {
		return
	}
	f.changed, f.used.Files = foldersOf(f.kept)
	f.used.Bytes, f.heap, f.held = 0, 0, 0
	for _, h := range f.open {
		if h.node != nil && h.node.writable {
			h.node = nil
		}
	}
}

// OpenCount returns the number of handles that the guest has not closed.
func (f *FS) OpenCount() int { return len(f.open) }

// current returns a node with the changes that this file system has made to it.
func (f *FS) current(n *node) *node {
	if own := f.changed[n]; own != nil {
		return own
	}
	return n
}

// changeable is current, but copies a shared folder first. It returns a packed file as it is.
func (f *FS) changeable(n *node) *node {
	if n = f.current(n); n.writable || !n.isFolder {
		return n
	}
	own := *n
	own.writable, own.children = true, slices.Clone(n.children)
	if f.changed == nil {
		f.changed = map[*node]*node{}
	}
	f.changed[n] = &own
	return &own
}

func (f *FS) exceed(l Limit) wasi.Errno {
	f.Exceeded = l
	return wasi.EIO
}

// create adds an empty file or folder at a place that is free.
func (f *FS) create(at place, isFolder bool) (*node, wasi.Errno) {
	if f.used.Files >= f.limit.Files {
		return nil, f.exceed(TempFiles)
	}
	f.used.Files++
	f.Peak.Files = max(f.Peak.Files, f.used.Files)
	f.lastInode++
	now := f.owner.Now()
	n := &node{inode: f.lastInode, isFolder: isFolder, writable: true, accessed: now, modified: now}
	f.attach(at, n)
	return n, 0
}

func (f *FS) attach(at place, n *node) {
	folder := f.changeable(at.parent)
	f.owner.Pay(entryCost + pointerBytes*len(folder.children))
	n.name = strings.Clone(at.name) // or it would keep the whole path in memory
	folder.insert(n)
	folder.modified = f.owner.Now()
}

func (f *FS) detach(at place) {
	folder := f.changeable(at.parent)
	f.owner.Pay(pointerBytes * len(folder.children))
	index, _ := folder.find(at.name)
	folder.children = slices.Delete(folder.children, index, index+1)
	if len(folder.children) < cap(folder.children)/4 { // emptied folders must not hold memory that no limit counts
		folder.children = slices.Clone(folder.children)
	}
	folder.modified = f.owner.Now()
}

func (f *FS) remove(at place) {
	f.detach(at)
	at.node.removed = true
	f.freeIfUnused(at.node)
}

func (f *FS) freeIfUnused(n *node) {
	if n.removed && n.handles == 0 {
		n.discardFrom(f.owner, 0)
		f.heap -= min(n.size, ChunkSize)
		f.used.Bytes -= n.size
		f.used.Files--
	}
}

// resize sets the size of a writable file. Holes count towards the limit too.
func (f *FS) resize(n *node, size int64) wasi.Errno {
	growth := size - n.size
	if growth > f.limit.Bytes-f.used.Bytes {
		return f.exceed(TempBytes)
	}
	if growth < 0 {
		f.owner.Pay(int(size%ChunkSize) + sliceBytes*len(n.chunks))
		n.discardFrom(f.owner, size)
	}
	if f.heap += min(size, ChunkSize) - min(n.size, ChunkSize); f.heap > f.held {
		f.owner.Hold(ChunkSize)
		f.held += ChunkSize
	}
	n.size, n.modified = size, f.owner.Now()
	f.used.Bytes += growth
	f.Peak.Bytes = max(f.Peak.Bytes, f.used.Bytes)
	return 0
}
