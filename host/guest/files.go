package guest

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental/sysfs"

	"parley/host/guest/internal/memfs"
	"parley/internal/model"
	"parley/internal/runner/packed"
	"parley/internal/text/limittext"
)

// fileOwner implements memfs.Owner.
type fileOwner struct{ in *instance }

func (o fileOwner) Pay(n int) { o.in.pay(n) }

func (o fileOwner) Now() int64 { return o.in.walltime().UnixNano() }

func (o fileOwner) Hold(n int) { o.in.hold(n) }

func (o fileOwner) NewChunk() []byte {
	chunk, _ := o.in.blocks.take(func(n int) error {
		o.in.hold(n)
		return nil
	})
	return chunk
}

func (o fileOwner) FreeChunk(chunk []byte) { o.in.blocks.put(chunk) }

// mounts returns the file system configuration. It has a single mount, because languages differ in which of several
// becomes the working directory.
func (in *instance) mounts() wazero.FSConfig {
	return wazero.NewFSConfig().(sysfs.FSConfig).WithSysFSMount(in.files, "/")
}

// leaksFiles reports whether attempts have left so many files open that a later one could fail for it.
func (in *instance) leaksFiles() bool { return in.files.OpenCount() > memfs.MaxOpen/4 }

// strayWrite is a special argument of fail: a task that may be of an earlier attempt is about to write a file.
const strayWrite = "\x00stray"

// isolateFiles repeats the attempt on a new instance, which has no such task. Failing the write would break worker pools, which are as old but work
// for this attempt.
func (in *instance) isolateFiles() {
	if in.runs <= 1 {
		return
	}
	if p := in.plugin; !p.writesStray.Swap(true) && p.opts.Log != nil {
		p.opts.Log.Warn("a timer or task that the running handler did not start writes files, so each attempt now gets a new instance; "+
			"to reuse instances, write files only from the handler and what it awaits", "plugin", p.opts.Name)
	}
	panic(errReleased)
}

// explainFileError adds the remedy to the error of a failed attempt, since a guest only gets an error number.
func (in *instance) explainFileError(s *model.Settlement) {
	text := &s.FailText
	if s.Verdict == model.VerdictDeadLetter && in.files.Exceeded != 0 {
		text = &s.Description
	}
	if *text == "" {
		return
	}
	remedy := in.fileRemedy(*text)
	if remedy == "" {
		return
	}
	first := firstLine(*text) // a stack trace may follow
	*text = first + " (" + remedy + ")" + (*text)[len(first):]
}

// saysNotFound matches the usual text of ENOENT, and that of a glob without matches.
var saysNotFound = regexp.MustCompile(`(?i)no such file|no files`)

func (in *instance) fileRemedy(failure string) string {
	report, limits := &in.files.Report, &in.plugin.opts.Limits
	// Libraries probe for optional files, so a path matters only if the error names it.
	mentions := func(path string) bool { return len(path) > 1 && strings.Contains(failure, path[1:]) }
	notFound := mentions(report.Missing) && saysNotFound.MatchString(failure)
	switch {
	case report.Exceeded == memfs.TempBytes:
		return fmt.Sprintf("written files are limited to %d bytes: %s", limits.TmpBytes, limittext.RaiseSize("tmp_bytes", limits.TmpBytes))
	case report.Exceeded == memfs.TempFiles:
		return fmt.Sprintf("at most %d files and folders can be created: %s", limits.TmpFiles, limittext.Raise("tmp_files", 10*limits.TmpFiles))
	case report.Exceeded == memfs.OpenFiles:
		return fmt.Sprintf("at most %d files can be open: close each after use", memfs.MaxOpen)
	case mentions(report.ReadOnly):
		return "packed files are read-only: write to another name"
	case notFound && strings.HasPrefix(report.Missing, "/"+packed.TempFolder+"/"):
		return "/tmp is empty at the start of each attempt and workflow step"
	case notFound:
		return "a plugin has only what this attempt or workflow step wrote, and what its plugin.yaml lists under files"
	}
	return ""
}
