package packed

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"strings"
)

// FilesSection names the custom section that holds a plugin's files: a tar archive, followed by its crc32.ChecksumIEEE in little-endian order.
// It is not compressed, so that a host reads the files in place and a digest does not depend on a compressor's version.
const FilesSection = "parley.files"

// Limits of a plugin's files. Folders count as entries.
const (
	MaxEntries   = 10_000
	MaxBytes     = 64 << 20
	MaxPathBytes = 4096
	MaxNameBytes = 255
)

// TempFolder is the plugin's writable folder, so nothing can be packed under this name.
const TempFolder = "tmp"

var (
	errTooMany  = fmt.Errorf("there are more than %d files and folders; list fewer, or put them into one archive", MaxEntries)
	errTooLarge = fmt.Errorf("the files have more than %d MiB; list fewer, or download the large ones at run time", MaxBytes>>20)
)

// Entry is a file or a folder. In a list, it comes after the folder that contains it.
type Entry struct {
	Path     string // relative, with forward slashes
	IsFolder bool
	Content  []byte
}

// Archive returns the content of FilesSection. It records no times, owners or modes, so the same files give the same digest on any machine.
func Archive(entries []Entry) ([]byte, error) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, e := range entries {
		h := &tar.Header{Typeflag: tar.TypeReg, Name: e.Path, Mode: 0o444, Size: int64(len(e.Content))}
		if e.IsFolder {
			h.Typeflag, h.Mode = tar.TypeDir, 0o555
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(e.Content); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return binary.LittleEndian.AppendUint32(archive.Bytes(), crc32.ChecksumIEEE(archive.Bytes())), nil
}

// Files returns the files of a module, if it has any. Their contents are parts of module.
func Files(module []byte) ([]Entry, error) {
	section := Section(module, FilesSection)
	if section == nil {
		return nil, nil
	}
	end := len(section) - crc32.Size
	if end < 0 || crc32.ChecksumIEEE(section[:end]) != binary.LittleEndian.Uint32(section[end:]) {
		return nil, errors.New("its packed files are damaged (wrong checksum): copy the module again, or rebuild it with parley plugin build")
	}
	entries, err := readTar(section[:end])
	if err != nil {
		return nil, fmt.Errorf("its packed files are invalid (%w): rebuild it with parley plugin build", err)
	}
	return entries, nil
}

func readTar(archive []byte) (entries []Entry, err error) {
	source := bytes.NewReader(archive)
	r := tar.NewReader(source)
	isFolder := map[string]bool{".": true}
	var total int64
	for {
		h, err := r.Next()
		if err == io.EOF {
			return entries, nil
		}
		if err != nil {
			return nil, err
		}
		e := Entry{Path: strings.TrimSuffix(h.Name, "/"), IsFolder: h.Typeflag == tar.TypeDir}
		if err := checkPath(e.Path); err != nil {
			return nil, err
		}
		_, repeated := isFolder[e.Path]
		switch {
		case len(entries) == MaxEntries:
			return nil, errTooMany
		case !e.IsFolder && h.Typeflag != tar.TypeReg:
			return nil, fmt.Errorf("%q is neither a file nor a folder", e.Path)
		case repeated:
			return nil, fmt.Errorf("%q occurs twice", e.Path)
		case !isFolder[path.Dir(e.Path)]:
			return nil, fmt.Errorf("the folder of %q is missing", e.Path)
		case h.Size < 0 || h.Size > int64(source.Len()):
			return nil, fmt.Errorf("%q is truncated", e.Path)
		case total+h.Size > MaxBytes:
			return nil, errTooLarge
		}
		if !e.IsFolder {
			e.Content = archive[len(archive)-source.Len():][:h.Size]
		}
		total += h.Size
		isFolder[e.Path] = e.IsFolder
		entries = append(entries, e)
	}
}

// checkPath rejects a path that a plugin could not open.
func checkPath(name string) error {
	top, _, _ := strings.Cut(name, "/")
	switch {
	case len(name) > MaxPathBytes || len(path.Base(name)) > MaxNameBytes:
		return fmt.Errorf("%.60q… is too long: a name can have %d bytes, and a path %d", name, MaxNameBytes, MaxPathBytes)
	case top == ".." || top == "":
		return fmt.Errorf("%q is not inside the plugin's folder; copy it there, and list its relative path", name)
	case !fs.ValidPath(name) || strings.ContainsRune(name, 0):
		return fmt.Errorf("%q is not a valid path in UTF-8; rename it", name)
	case top == TempFolder:
		return fmt.Errorf("%q would hide the plugin's writable /%s; rename the folder", name, TempFolder)
	}
	return nil
}
