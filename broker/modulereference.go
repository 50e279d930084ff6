package broker

import (
	"fmt"
	"strings"
)

// ModuleReference is a plugin's use of a stored module.
type ModuleReference struct {
	Plugin, Digest string
	Signatures     []ModuleSignature
	IsOfTemplate   bool
	IsNeeded       bool // it gets work, or workflows are pinned to it. Otherwise only a rollback would load it
	IsLost         bool // Redis lacks all or part of it
}

// LostModuleRemedy follows the text of DescribeLostModules.
const LostModuleRemedy = "a running host that has one in its cache stores it again; otherwise deploy it again, " +
	"or if only a rollback would load it, drop it with parley audit --repair"

// DescribeLostModules names some of the lost modules, or returns "".
func DescribeLostModules(all []ModuleReference) string {
	const shown = 5
	var names []string
	for _, r := range all {
		if r.IsLost {
			names = append(names, ShortDigest(r.Digest)+" of plugin "+r.Plugin)
		}
	}
	if len(names) == 0 {
		return ""
	}
	if more := len(names) - shown; more > 0 {
		names = append(names[:shown], fmt.Sprintf("and %d more", more))
	}
	return "Redis has lost modules (" + strings.Join(names, ", ") + ")"
}
