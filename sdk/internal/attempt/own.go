package attempt

import (
	"runtime/debug"
	"strings"
	"sync"
)

var mainModule = sync.OnceValue(func() string {
	if info, isKnown := debug.ReadBuildInfo(); isKnown {
		return info.Main.Path
	}
	return ""
})

// IsOwn reports whether a qualified name, such as main.order, belongs to the program's own module and not to a library.
func IsOwn(name string) bool {
	module := mainModule()
	return strings.HasPrefix(name, "main.") || module != "" && (strings.HasPrefix(name, module+".") || strings.HasPrefix(name, module+"/"))
}
