package cmdutil

import "cmp"

// Language returns the full name for a value of --lang, which may be a file extension.
func Language(name string) string {
	return cmp.Or(map[string]string{"ts": "typescript", "js": "javascript", "py": "python", "rs": "rust"}[name], name)
}
