package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"parley/test/swarm/internal/program"
)

const attemptsFile = "attempts.jsonl"

// attemptLog has a mark for each attempt that a native handler began, also if it failed or Redis lost its commit. The hosts of a run share it.
type attemptLog struct{ file *os.File }

func openAttemptLog(dir string) (*attemptLog, error) {
	file, err := os.OpenFile(filepath.Join(dir, attemptsFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	return &attemptLog{file}, err
}

// note begins with the newline, so that a line that a kill has cut spoils no other.
func (l *attemptLog) note(mark program.Mark) {
	_, _ = l.file.Write(append([]byte{'\n'}, program.Encode(mark)...)) // no rule needs the log to be complete
}

func readAttemptLog(dir string) (attempts []program.Mark, err error) {
	text, err := os.ReadFile(filepath.Join(dir, attemptsFile))
	if errors.Is(err, fs.ErrNotExist) { // plugins keep none
		return nil, nil
	}
	for line := range bytes.Lines(text) {
		var mark program.Mark
		if json.Unmarshal(line, &mark) == nil {
			attempts = append(attempts, mark)
		}
	}
	return attempts, err
}
