package clientpackage

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"time"

	"parley/clients"
	"parley/internal/system/buildinfo"
)

const distribution = "parley_client-" + buildinfo.Release

// WheelName is the file name of the Python client.
const WheelName = distribution + "-py3-none-any.whl"

// Wheel packs the Python client. It needs no Python, and equal sources give equal bytes.
func Wheel() ([]byte, error) {
	var packed, record bytes.Buffer
	archive := zip.NewWriter(&packed)
	add := func(name string, content []byte) error {
		sum := sha256.Sum256(content)
		fmt.Fprintf(&record, "%s,sha256=%s,%d\n", name, base64.RawURLEncoding.EncodeToString(sum[:]), len(content))
		header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)}
		header.SetMode(0o644)
		w, err := archive.CreateHeader(header)
		if err == nil {
			_, err = w.Write(content)
		}
		return err
	}
	sources, _ := fs.Sub(clients.Sources, "python/src") // the name is valid
	err := fs.WalkDir(sources, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(sources, name)
		return errors.Join(err, add(name, content))
	})
	const info = distribution + ".dist-info/"
	metadata, metadataErr := wheelMetadata()
	err = errors.Join(err, metadataErr, add(info+"METADATA", metadata),
		add(info+"WHEEL", []byte("Wheel-Version: 1.0\nGenerator: parley\nRoot-Is-Purelib: true\nTag: py3-none-any\n")))
	err = errors.Join(err, add(info+"RECORD", []byte(record.String()+info+"RECORD,,\n")), archive.Close())
	return packed.Bytes(), err
}

var quoted = regexp.MustCompile(`"([^"]*)"`)

// wheelMetadata translates the keys of pyproject.toml, each of which is on one line there.
func wheelMetadata() ([]byte, error) {
	project, projectErr := clients.Sources.ReadFile("python/pyproject.toml")
	readme, readmeErr := clients.Sources.ReadFile("python/README.md")
	metadata := []byte("Metadata-Version: 2.1\n")
	for _, field := range [][2]string{
		{"name", "Name"},
		{"version", "Version"},
		{"description", "Summary"},
		{"requires-python", "Requires-Python"},
		{"dependencies", "Requires-Dist"},
		{"classifiers", "Classifier"},
	} {
		values := quoted.FindAllSubmatch(regexp.MustCompile(`(?m)^`+field[0]+` = .*`).Find(project), -1)
		if len(values) == 0 {
			return nil, fmt.Errorf("pyproject.toml has no line with %s and its value", field[0])
		}
		for _, value := range values {
			metadata = fmt.Appendf(metadata, "%s: %s\n", field[1], value[1])
		}
	}
	return fmt.Appendf(metadata, "Description-Content-Type: text/markdown\n\n%s", readme), errors.Join(projectErr, readmeErr)
}
