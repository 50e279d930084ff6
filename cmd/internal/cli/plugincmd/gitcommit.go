package plugincmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// ciCommitVariables name the commit of a run in GitHub Actions, GitLab, CircleCI, Buildkite, Bitbucket, Azure Pipelines and Jenkins.
var ciCommitVariables = []string{"GITHUB_SHA", "CI_COMMIT_SHA", "CIRCLE_SHA1", "BUILDKITE_COMMIT", "BITBUCKET_COMMIT", "BUILD_SOURCEVERSION", "GIT_COMMIT"}

var commitHash = regexp.MustCompile(`^[0-9a-f]{7,64}$`)

// commitOf is gitCommitOf, or else the commit of the CI run.
func commitOf(ctx context.Context, path string) (string, error) {
	commit, err := gitCommitOf(ctx, path)
	if commit != "" {
		return commit, nil
	}
	for _, name := range ciCommitVariables {
		if value := os.Getenv(name); commitHash.MatchString(value) { // Buildkite's may be HEAD
			return value, nil
		}
	}
	return "", err
}

// gitCommitOf returns the checked-out commit of the repository that tracks a file or folder, or "" if none does. An untracked module
// may have been built from any commit.
func gitCommitOf(ctx context.Context, path string) (string, error) {
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil || !isInRepository(path) {
		return "", nil // reading the module reports a wrong path
	}
	dir, name := path, "."
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		dir, name = filepath.Split(path)
	}
	if tracked, err := git(ctx, dir, "ls-files", "--", name); err != nil || tracked == "" {
		return "", err
	}
	commit, err := git(ctx, dir, "rev-parse", "--verify", "HEAD")
	if err != nil {
		return "", err
	}
	// A plugin can import from anywhere in the repository, but stray files count only in its own folder.
	changed, err := git(ctx, dir, "status", "--porcelain", "--untracked-files=no")
	if err != nil {
		return "", err
	}
	added, err := git(ctx, dir, "ls-files", "--others", "--exclude-standard", "--", name)
	if err != nil {
		return "", err
	}
	if changed != "" || added != "" {
		commit += "-dirty"
	}
	return commit, nil
}

// isInRepository needs no git, so that its absence is reported only where it matters.
func isInRepository(path string) bool {
	if _, err := os.Stat(filepath.Join(path, ".git")); err == nil {
		return true
	}
	parent := filepath.Dir(path)
	return parent != path && isInRepository(parent)
}

func git(ctx context.Context, dir string, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "git", append([]string{"-C", dir, "--no-optional-locks", "--literal-pathspecs"}, args...)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("git %s: %s", args[0], strings.TrimSpace(string(exit.Stderr)))
	}
	return strings.TrimSpace(string(out)), err
}
