package guest

import "parley/internal/system/diskcache"

func init() { diskcache.Keep(entriesInUse) }

// entriesInUse returns the folders that this process would need to start again. Loaded code does not need its file.
func entriesInUse() (folders []string) {
	add := func(folder *string) {
		if folder != nil {
			folders = append(folders, *folder)
		}
	}
	for _, c := range codes.values() {
		add(c.folder.Load())
	}
	for _, g := range programs.values() {
		add(g.meteredEntry.Load())
	}
	return folders
}
