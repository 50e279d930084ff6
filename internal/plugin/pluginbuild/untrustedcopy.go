package pluginbuild

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// maxUntrustedDepth bounds the cost of a file, since os.Root walks each path from the top.
const maxUntrustedDepth = 64

// folderCopy copies an untrusted folder. Both sides are an os.Root, which no path or link can leave.
type folderCopy struct {
	from, to *os.Root
	limits   untrustedLimits
	entries  int
	bytes    int64
	links    []string
}

// copyFolder makes a copy that has only files, folders, and links to those.
func (l untrustedLimits) copyFolder(ctx context.Context, from, to string) (err error) {
	c := folderCopy{limits: l}
	if info, err := os.Lstat(filepath.Clean(from)); err == nil && info.Mode().Type() == fs.ModeSymlink {
		return errors.New("it is a link, which an untrusted build does not follow; name the folder itself")
	}
	if c.from, err = os.OpenRoot(from); err != nil {
		return fmt.Errorf("it cannot be opened as a folder: %w", errors.Unwrap(err))
	}
	defer c.from.Close()
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	if c.to, err = os.OpenRoot(to); err != nil {
		return err
	}
	defer c.to.Close()
	err = fs.WalkDir(c.from.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		return c.add(name, entry)
	})
	if err != nil {
		return err
	}
	return c.checkLinks()
}

func (c *folderCopy) add(name string, entry fs.DirEntry) error {
	c.entries++
	switch {
	case c.entries > c.limits.entries:
		return fmt.Errorf("it has more than %d files and folders, the limit of an untrusted build; remove what the plugin does not import, as with npm prune --omit=dev", c.limits.entries)
	case strings.Count(name, "/") >= maxUntrustedDepth:
		return fmt.Errorf("it has folders more than %d deep, the limit of an untrusted build; remove %.100s", maxUntrustedDepth, name)
	case entry.IsDir() && entry.Name() == ".git":
		return fs.SkipDir
	case entry.IsDir():
		return c.to.Mkdir(name, 0o700)
	case entry.Type().IsRegular():
		return c.addFile(name)
	case entry.Type() != fs.ModeSymlink:
		return fmt.Errorf("%s is neither a file nor a folder; remove it", name)
	}
	target, err := c.from.Readlink(name)
	if err != nil {
		return err
	}
	c.links = append(c.links, name)
	return c.to.Symlink(target, name)
}

func (c *folderCopy) addFile(name string) error {
	source, err := c.from.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a pipe
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	c.bytes += info.Size()
	if info.Size() > c.limits.bytes || c.bytes > c.limits.bytes {
		return fmt.Errorf("with %s it is larger than %d MiB, the limit of an untrusted build; remove what the plugin does not import, as with npm prune --omit=dev", name, c.limits.bytes>>20)
	}
	copied, err := c.to.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(copied, io.LimitReader(source, info.Size()))
	return errors.Join(err, copied.Close())
}

// checkLinks gives the same error whether or not a target outside exists. Links stay links, since packages are resolved by their real paths.
func (c *folderCopy) checkLinks() error {
	for _, name := range c.links {
		_, err := c.to.Stat(name)
		if errors.Is(err, fs.ErrNotExist) {
			err = c.to.Remove(name)
		}
		if err != nil {
			return fmt.Errorf("the link %s is absolute, leads outside the folder, or leads to itself; replace it with a copy", name)
		}
	}
	return nil
}
