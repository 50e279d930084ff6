package namespacecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/term"

	"parley/broker"
)

const standardStream = "-"

// openInput returns a reader that also ends with ctx, so that Ctrl-C works while a pipe is silent.
func openInput(ctx context.Context, path string, stdin io.Reader) (io.ReadCloser, error) {
	source := io.NopCloser(stdin)
	if path != standardStream {
		var err error
		if source, err = os.Open(path); err != nil {
			return nil, broker.ErrInvalid.With("%v", err)
		}
	}
	in, out := io.Pipe()
	context.AfterFunc(ctx, func() { out.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(out, source)
		out.CloseWithError(cmp.Or(err, source.Close()))
	}()
	return in, nil
}

// writeOutput calls write with stdout, a pipe or device, or a new file that then replaces path.
func writeOutput(path string, stdout io.Writer, write func(io.Writer) error) (tookStdout bool, err error) {
	existing, err := os.Stat(path)
	ownOutput, _ := os.Stdout.Stat() // nil equals no file
	switch {
	case path == standardStream || os.SameFile(existing, ownOutput):
		return true, writeStream(stdout, write)
	case err != nil:
		return false, replaceFile(path, write)
	case existing.Mode().IsRegular():
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return false, err
		}
		return false, replaceFile(path, write)
	}
	pipe, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return false, err
	}
	return false, cmp.Or(writeStream(pipe, write), pipe.Close())
}

func writeStream(out io.Writer, write func(io.Writer) error) error {
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return broker.ErrInvalid.With("an export is binary; name a file, or redirect the output")
	}
	return write(out)
}

// replaceFile keeps an earlier backup until the new one is on the disk.
func replaceFile(path string, write func(io.Writer) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".partial-*") // with mode 0600
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	defer func() { _ = os.Remove(file.Name()) }() // it is gone after the rename
	if err := cmp.Or(write(file), file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := os.Rename(file.Name(), path); err != nil {
		return err
	}
	if folder, err := os.Open(filepath.Dir(path)); err == nil {
		_, _ = folder.Sync(), folder.Close() // not every file system can
	}
	return nil
}
