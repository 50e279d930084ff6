//go:build restored

package guest

func init() { snapshotsAtLoad = true }
