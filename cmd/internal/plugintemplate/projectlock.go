package plugintemplate

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"parley/cmd/internal/clientpackage"
	"parley/internal/system/buildinfo"
)

// npmLockEntry matches the client in a lock file of npm. Its groups are what stays, around the version and the checksum.
var npmLockEntry = regexp.MustCompile(`("version": ")[^"]*(",\s*"resolved": "file:` + anyTarball.String() + `",\s*"integrity": ")[^"]*`)

// relock adds the lock files of dir to files, with the checksum of the client in files. Two builds of one release have the same file name,
// so with the old checksum a package manager would take the old code from its cache, or reject the new.
func relock(dir, lang string, files map[string][]byte) {
	edit := func(names []string, change func([]byte) []byte) {
		for _, name := range names {
			if text, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
				files[name] = change(text)
			}
		}
	}
	client, checksum, locks := clientpackage.WheelName, hexSHA256, []string{"uv.lock", "poetry.lock", "pdm.lock", "Pipfile.lock", "pylock.toml"}
	if lang == "node" {
		client, checksum, locks = clientpackage.TarballName, integrity, []string{"pnpm-lock.yaml"}
	}
	current := checksum(files[packageFolder+"/"+client])
	if old, err := os.ReadFile(filepath.Join(dir, packageFolder, client)); err == nil {
		edit(locks, func(text []byte) []byte { return bytes.ReplaceAll(text, checksum(old), current) })
	}
	if lang == "node" { // the client has no dependencies, so this is all that npm install would change
		edit([]string{"package-lock.json", "npm-shrinkwrap.json"}, func(text []byte) []byte {
			return npmLockEntry.ReplaceAll(withCurrentClients(text), fmt.Appendf(nil, "${1}%s${2}%s", buildinfo.Release, current))
		})
	}
}

func hexSHA256(content []byte) []byte { return fmt.Appendf(nil, "%x", sha256.Sum256(content)) }

// integrity is a checksum as npm writes it.
func integrity(content []byte) []byte {
	sum := sha512.Sum512(content)
	return base64.StdEncoding.AppendEncode([]byte("sha512-"), sum[:])
}
