package guest

import "parley/internal/system/diskcache"

func init() { diskcache.Keep(entriesInUse) }

// PruneCache deletes from an Options.CacheDir what no process has used for a week, and the least recently used beyond 8 GiB. It keeps the code of
// this process and marks it as used, so a process that shares the directory calls it every hour. Deleted code is compiled again when needed.
func PruneCache(dir string) { diskcache.Prune(dir) }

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
