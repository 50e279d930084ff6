package plugincmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"parley/internal/config"
)

// fileSettings matches the settings of a repository that say how its files compare with its index. None of them names a command.
const fileSettings = `^core\.(autocrlf|eol|filemode|ignorecase|precomposeunicode|symlinks|trustctime|checkstat|excludesfile|sparsecheckout)$`

// maxGitFile is far above the size of the index of any checkout with plugins.
const maxGitFile = 256 << 20

// checkout runs git on a repository's files, index and objects, but without its config and hooks. Those can name commands, such as
// core.fsmonitor and filters, and somebody else may have written them.
type checkout struct {
	root   string
	commit string // "" before the first
	gitDir string // a temporary one, which stands in for the repository's
	env    []string
}

// openCheckout reads the repository at root with commands that look at neither files nor objects. The caller must call close.
func openCheckout(ctx context.Context, root string) (*checkout, error) {
	c := &checkout{root: root}
	listed, err := c.git(ctx, "rev-parse", "--git-path", "index", "--git-path", "objects", "--git-path", "info")
	if err != nil {
		return nil, err
	}
	paths := strings.Split(listed, "\n")
	if len(paths) != 3 {
		return nil, fmt.Errorf("the path of the repository %q has a line break", root)
	}
	for i, path := range paths {
		if !filepath.IsAbs(path) {
			paths[i] = filepath.Join(root, path)
		}
	}
	index, objects, info := paths[0], paths[1], paths[2]
	c.commit, _ = c.git(ctx, "rev-parse", "--verify", "--quiet", "HEAD")        // it fails if there is none
	settings, _ := c.git(ctx, "config", "--null", "--get-regexp", fileSettings) // so does this
	if c.gitDir, err = os.MkdirTemp("", "parley-git-"); err != nil {
		return nil, err
	}
	c.env = []string{
		"GIT_DIR=" + c.gitDir, "GIT_COMMON_DIR=" + c.gitDir, "GIT_WORK_TREE=" + root, "GIT_INDEX_FILE=" + index, "GIT_OBJECT_DIRECTORY=" + objects,
	}
	if err := c.fillGitDir(settings, index, info); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *checkout) fillGitDir(settings, index, info string) error {
	text := ""
	if len(c.commit) == 64 {
		text = "[core]\nrepositoryformatversion = 1\n[extensions]\nobjectformat = sha256\n"
	}
	quoted := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	for setting := range strings.SplitSeq(settings, "\x00") {
		if key, value, hasValue := strings.Cut(setting, "\n"); hasValue {
			text += fmt.Sprintf("[core]\n%s = \"%s\"\n", strings.TrimPrefix(key, "core."), quoted.Replace(value))
		}
	}
	files := map[string][]byte{"config": []byte(text), "HEAD": []byte(c.commit + "\n")}
	for _, name := range []string{"exclude", "attributes"} { // an attribute can name a filter, but only the config says what that runs
		files["info/"+name] = readGitFile(filepath.Join(info, name))
	}
	siblings, _ := os.ReadDir(filepath.Dir(index)) // git reports a folder that cannot be read
	for _, file := range siblings {
		if strings.HasPrefix(file.Name(), "sharedindex.") { // the other half of a split index
			files[file.Name()] = readGitFile(filepath.Join(filepath.Dir(index), file.Name()))
		}
	}
	err := errors.Join(os.Mkdir(filepath.Join(c.gitDir, "refs"), 0o700), os.Mkdir(filepath.Join(c.gitDir, "info"), 0o700))
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(c.gitDir, name), content, 0o600))
	}
	return err
}

// readGitFile returns nothing for a file that cannot be read.
func readGitFile(path string) []byte {
	content, _ := config.ReadFile(path, maxGitFile)
	return content
}

func (c *checkout) close() { _ = os.RemoveAll(c.gitDir) } // it is a temporary folder

// hasChanges reports whether a tracked file differs from the commit. git would enter a submodule with that one's config, so this does it.
func (c *checkout) hasChanges(ctx context.Context) (bool, error) {
	changed, err := c.git(ctx, "status", "--porcelain", "--untracked-files=no", "--ignore-submodules=dirty")
	if err != nil || changed != "" {
		return changed != "", err
	}
	entries, err := c.git(ctx, "ls-files", "--stage", "-z")
	for entry := range strings.SplitSeq(entries, "\x00") {
		_, name, _ := strings.Cut(entry, "\t")
		dir := filepath.Join(c.root, name)
		if !strings.HasPrefix(entry, "160000 ") || !filepath.IsLocal(name) || dir == c.root || repositoryOf(dir) != dir { // the mode of a submodule
			continue
		}
		submodule, err := openCheckout(ctx, dir)
		if err != nil {
			return false, err
		}
		isChanged, err := submodule.hasChanges(ctx)
		submodule.close()
		if isChanged || err != nil {
			return isChanged, err
		}
	}
	return false, err
}

// git allows no protocol, since a partial clone would fetch a missing object.
func (c *checkout) git(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", append([]string{"-C", c.root, "--no-optional-locks", "--literal-pathspecs", "-c", "core.fsmonitor="}, args...)...)
	cmd.Env = append(append(os.Environ(), "GIT_ALLOW_PROTOCOL="), c.env...)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("git %s: %s", args[0], strings.TrimSpace(string(exit.Stderr)))
	}
	return strings.TrimSpace(string(out)), err
}
