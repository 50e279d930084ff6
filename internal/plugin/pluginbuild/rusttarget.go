package pluginbuild

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// keptTarget is a target folder that outlasts a build. It keeps only the crates of registries and git repositories. A local crate's build
// script or macro can read any file without telling cargo, so each build ends by having cargo remove those crates.
type keptTarget struct {
	rustBuild
	cache string
}

// targetRecord describes a target folder that has no local crate.
type targetRecord struct {
	Artifacts uint64            // checksum of their names, sizes and times
	Crates    map[string]uint64 // checksums of the kept crates' folders, since cargo misses an edit of a vendored crate
}

func (k keptTarget) folder() string     { return filepath.Join(k.cache, "target") }
func (k keptTarget) recordFile() string { return filepath.Join(k.cache, "crates.json") }

func (k keptTarget) discard() { _ = os.RemoveAll(k.folder()) } // what remains does not match its record

func (k keptTarget) build(ctx context.Context, temp string) ([]byte, error) {
	record, isCurrent := k.readRecord()
	if !isCurrent {
		record = targetRecord{Crates: map[string]uint64{}}
		if err := os.RemoveAll(k.folder()); err != nil {
			return nil, err
		}
	}
	var messages bytes.Buffer
	k.cargo.stdout = &messages
	code, err := k.rustBuild.build(ctx, k.folder(), temp)
	local, downloaded := builtCrates(messages.Bytes())
	if ctx.Err() != nil || k.clean(ctx, local) != nil {
		return code, err // the folder no longer matches its record, so the next build starts afresh
	}
	for _, crate := range downloaded {
		if _, isKnown := record.Crates[crate]; !isKnown {
			record.Crates[crate] = checksumOfFolder(crate)
		}
	}
	record.Artifacts = k.artifacts()
	if text, err := json.Marshal(record); err == nil {
		_ = os.WriteFile(k.recordFile(), text, 0o600) // without it, the next build starts afresh
	}
	return code, err
}

func (k keptTarget) readRecord() (record targetRecord, isCurrent bool) {
	text, _ := os.ReadFile(k.recordFile()) // the first build has none
	if json.Unmarshal(text, &record) != nil || record.Crates == nil || record.Artifacts != k.artifacts() {
		return record, false
	}
	for crate, sum := range record.Crates {
		if checksumOfFolder(crate) != sum {
			return record, false
		}
	}
	return record, true
}

// builtCrates reads cargo's JSON messages. It returns the local packages as cargo's -p takes them, and the folders of the others.
func builtCrates(messages []byte) (local, downloaded []string) {
	for line := range bytes.Lines(messages) {
		var message struct {
			Reason   string
			Package  string `json:"package_id"`
			Manifest string `json:"manifest_path"`
		}
		if json.Unmarshal(line, &message) != nil || message.Reason != "compiler-artifact" { // a macro can print anything
			continue
		}
		if strings.Contains(message.Package, "path+file:") {
			spec, _, _ := strings.Cut(message.Package, " ") // before Rust 1.77, an id is NAME VERSION (SOURCE)
			local = append(local, spec)
		} else {
			downloaded = append(downloaded, filepath.Dir(message.Manifest))
		}
	}
	slices.Sort(local)
	return slices.Compact(local), downloaded
}

// clean removes packages. Macros and build scripts are compiled for this machine, so that takes a call without the target too.
func (k keptTarget) clean(ctx context.Context, packages []string) error {
	if len(packages) == 0 {
		return nil
	}
	args := []string{"clean", "--release", "--target-dir=" + k.folder()}
	for _, spec := range packages {
		args = append(args, "--package="+spec)
	}
	cargo := k.cargoIn(k.folder())
	if err := cargo.run(ctx, args...); err != nil {
		return err
	}
	return cargo.run(ctx, append(args, "--target="+k.target)...)
}

func (k keptTarget) artifacts() uint64 {
	sum := xxhash.New()
	eachFile(k.folder(), nil, func(path string, info fs.FileInfo) {
		_, _ = fmt.Fprintln(sum, path, info.Size(), info.ModTime().UnixNano()) // it never fails
	})
	return sum.Sum64()
}

func checksumOfFolder(dir string) uint64 {
	sum := xxhash.New()
	eachFile(dir, func(name string) bool { return name == ".git" }, func(path string, info fs.FileInfo) {
		_, _ = fmt.Fprintln(sum, path, info.Size()) // it never fails
		if file, err := os.Open(path); err == nil {
			_, _ = io.Copy(sum, file) // a part gives another checksum than the whole
			_ = file.Close()
		}
	})
	return sum.Sum64()
}
