package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"parley/sdk"
)

// sandboxFault describes what is wrong with the attempt's files, arguments or environment, or returns "". Call it once in each attempt.
func sandboxFault(u *sdk.Unit) string {
	if u.Config("files") != "true" {
		return ""
	}
	leftovers, listErr := os.ReadDir("/tmp")
	writeErr := os.WriteFile("/tmp/scratch", make([]byte, 1024), 0o600)
	if writeErr == nil {
		writeErr = useWorkingDirectory(u.Message(0).UID())
	}
	environment := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GOMEMLIMIT=") })
	packedVersion, _ := os.ReadFile("version")
	got := fmt.Sprintln(len(leftovers), listErr, writeErr, string(packedVersion), os.Args[1:], environment)
	want := fmt.Sprintln(0, nil, nil, version, []string{"--swarm"}, []string{"KEY=swarm secret", "MODE=swarm"})
	if got == want {
		return ""
	}
	return fmt.Sprintf("got %q, want %q", got, want)
}

// useWorkingDirectory moves the scratch file there, and grows it until it needs memory from the host's budget.
func useWorkingDirectory(uid string) error {
	if _, err := os.Stat("report"); err == nil {
		return errors.New("an earlier attempt's file is in the working directory")
	}
	content := strings.Repeat(uid, (70<<10)/len(uid))
	if err := errors.Join(os.Rename("/tmp/scratch", "report"), os.WriteFile("report", []byte(content), 0o600)); err != nil {
		return err
	}
	if read, err := os.ReadFile("report"); string(read) != content {
		return errors.Join(errors.New("the file has changed"), err)
	}
	return os.Rename("report", []string{"report", "/tmp/scratch"}[uid[len(uid)-1]%2]) // leave it in either folder
}
