package plugincmd

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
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
	root := repositoryOf(path)
	if root == "" {
		return "", nil // reading the module reports a wrong path
	}
	c, err := openCheckout(ctx, root)
	if err != nil {
		return "", err
	}
	defer c.close()
	if c.commit == "" {
		return "", nil
	}
	path = realPath(path)
	if tracked, err := c.git(ctx, "ls-files", "--", path); err != nil || tracked == "" {
		return "", err
	}
	// A plugin can import from anywhere in the repository, but stray files count only in its own folder.
	isChanged, err := c.hasChanges(ctx)
	if err != nil {
		return "", err
	}
	added, err := c.git(ctx, "ls-files", "--others", "--exclude-standard", "--", path)
	if err != nil {
		return "", err
	}
	if isChanged || added != "" {
		return c.commit + "-dirty", nil
	}
	return c.commit, nil
}

// realPath returns an absolute path without links, or "" if nothing is there.
func realPath(path string) string {
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return ""
	}
	return path
}

// repositoryOf returns the real path of the checkout that has path, or "". It needs no git, so that its absence is reported only where it matters.
func repositoryOf(path string) string {
	for dir := realPath(path); dir != ""; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			break
		}
	}
	return ""
}
