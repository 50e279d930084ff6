//go:build !unix

package pluginbuild

import (
	"errors"
	"os/exec"
)

// runWithChildren fails, because it could not end them. The prefix is that of the build script's errors.
func runWithChildren(*exec.Cmd) error {
	return errors.New("error: untrusted sources are built only on Linux and macOS; build there, or deploy a prebuilt module")
}

func runWithMemoryLimit(cmd *exec.Cmd, _ int) error { return runWithChildren(cmd) }
