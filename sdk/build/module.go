package build

import (
	"fmt"
	"io/fs"
	"strings"

	"parley/sdk"
)

// sdkModule is the module path that plugins import the SDK from.
const sdkModule = "parley"

// goVersion is the language version of a plugin without a go.mod.
const goVersion = "1.27"

// sdkGoVersion is that of the SDK. A plugin's own go.mod may not have a lower one, and existing projects have this.
const sdkGoVersion = "1.24"

// otherLanguages is the file that embeds the SDKs of other languages, which a Go plugin does not need.
const otherLanguages = "languages.go"

// Module returns the SDK as a Go module of its own, named parley: the content of its files by their path, with slashes. A plugin that has
// them in a folder, and names that folder in a replace line of its go.mod, is a module that the go command and editors understand.
func Module() map[string][]byte {
	files := map[string][]byte{"go.mod": fmt.Appendf(nil, "module %s\n\ngo %s\n", sdkModule, sdkGoVersion)}
	err := fs.WalkDir(sdk.Sources, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasSuffix(path, "_test.go") || path == otherLanguages {
			return err
		}
		files["sdk/"+path], err = sdk.Sources.ReadFile(path)
		return err
	})
	if err != nil {
		panic("the embedded sources of the SDK cannot be read: " + err.Error())
	}
	return files
}
