package memfs

import (
	"bytes"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tetratelabs/wazero/sys"

	"parley/internal/runner/packed"
)

// ChunkSize bounds the work between two calls of Owner.Pay. Chunks also let a file grow without being copied.
const ChunkSize = 64 << 10

// packedTime is the modification time of packed files. It is the earliest that a zip archive can hold.
var packedTime = time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()

// node is a file or a folder.
type node struct {
	name     string
	inode    sys.Inode
	isFolder bool
	children []*node // sorted by name

	size   int64
	chunks [][]byte // a missing or short chunk reads as zeros. Those of a writable file are the Owner's, except for the first

	accessed, modified int64 // Unix nanoseconds

	// Nodes that are not writable are shared by instances, and never change.
	writable bool
	handles  int // a removed file keeps its space until its last handle is closed
	removed  bool
}

// find returns the position that a child has or would have.
func (n *node) find(name string) (index int, found bool) {
	return slices.BinarySearchFunc(n.children, name, func(child *node, name string) int { return strings.Compare(child.name, name) })
}

func (n *node) insert(child *node) {
	index, _ := n.find(child.name)
	n.children = slices.Insert(n.children, index, child)
}

func (n *node) mode() fs.FileMode {
	if n.isFolder {
		return fs.ModeDir
	}
	return 0 // WASI has no permissions
}

func (n *node) stat() sys.Stat_t {
	return sys.Stat_t{Ino: n.inode, Mode: n.mode(), Nlink: 1, Size: n.size, Atim: n.accessed, Mtim: n.modified, Ctim: n.modified}
}

// readChunk reads up to the end of the chunk that contains offset.
func (n *node) readChunk(buf []byte, offset int64) int {
	index, within := int(offset/ChunkSize), int(offset%ChunkSize)
	buf = buf[:min(len(buf), ChunkSize-within)]
	copied := 0
	if index < len(n.chunks) && within < len(n.chunks[index]) {
		copied = copy(buf, n.chunks[index][within:])
	}
	clear(buf[copied:])
	return len(buf)
}

// writeChunk writes up to the end of the chunk that contains offset.
func (n *node) writeChunk(owner Owner, data []byte, offset int64) (written, allocated int) {
	index, within := int(offset/ChunkSize), int(offset%ChunkSize)
	data = data[:min(len(data), ChunkSize-within)]
	missingChunks := max(index+1-len(n.chunks), 0)
	n.chunks = append(n.chunks, make([][]byte, missingChunks)...)
	if index > 0 && n.chunks[index] == nil {
		n.chunks[index] = owner.NewChunk()
	}
	missingBytes := max(within+len(data)-len(n.chunks[index]), 0)
	n.chunks[index] = append(n.chunks[index], make([]byte, missingBytes)...)
	return copy(n.chunks[index][within:], data), missingChunks*sliceBytes + missingBytes
}

// discardFrom frees the content from offset on. It copies what remains, since a shortened slice would keep its memory.
func (n *node) discardFrom(owner Owner, offset int64) {
	index, within := int(offset/ChunkSize), int(offset%ChunkSize)
	if index >= len(n.chunks) {
		return
	}
	kept := int((offset + ChunkSize - 1) / ChunkSize)
	for _, chunk := range n.chunks[max(kept, 1):] {
		if chunk != nil {
			owner.FreeChunk(chunk)
		}
	}
	n.chunks[index] = n.chunks[index][:min(within, len(n.chunks[index]))]
	if index == 0 {
		n.chunks[0] = bytes.Clone(n.chunks[0])
	}
	n.chunks = append([][]byte(nil), n.chunks[:kept]...)
}

// Tree is the read-only part of a file system. Any number of instances can use it at once.
type Tree struct {
	root      *node
	lastInode sys.Inode
}

// NewTree copies the entries, so that it does not keep their module in memory. They must come from packed.Files, which has checked them.
func NewTree(entries []packed.Entry) *Tree {
	t := &Tree{}
	t.root = t.newNode(".", true)
	t.root.insert(t.newNode(packed.TempFolder, true))
	byPath := map[string]*node{".": t.root}
	for _, e := range entries {
		n := t.newNode(path.Base(e.Path), e.IsFolder)
		n.size = int64(len(e.Content))
		n.chunks = slices.Collect(slices.Chunk(bytes.Clone(e.Content), ChunkSize))
		byPath[e.Path] = n
		byPath[path.Dir(e.Path)].insert(n)
	}
	return t
}

func (t *Tree) newNode(name string, isFolder bool) *node {
	t.lastInode++
	return &node{name: name, inode: t.lastInode, isFolder: isFolder, accessed: packedTime, modified: packedTime}
}
