package memfs

// KeepFolders makes Reset restore the folders that exist now, without their files. Programs often create a folder once, when they start.
func (f *FS) KeepFolders() {
	if kept, created := foldersOf(f.changed); created > 0 {
		f.kept = kept
	}
}

// foldersOf copies the changed folders without their temporary files, and counts the folders that were created in them.
func foldersOf(changed map[*node]*node) (copies map[*node]*node, created int) {
	if changed == nil {
		return nil, 0
	}
	var copyOf func(*node) *node
	copyOf = func(folder *node) *node {
		own := *folder
		own.children, own.handles = nil, 0
		for _, child := range folder.children {
			if !child.writable {
				own.children = append(own.children, child)
			} else if child.isFolder {
				own.children = append(own.children, copyOf(child))
				created++
			}
		}
		return &own
	}
	copies = make(map[*node]*node, len(changed))
	for shared, own := range changed {
		copies[shared] = copyOf(own)
	}
	return copies, created
}
