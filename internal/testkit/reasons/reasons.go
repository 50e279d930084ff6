// Package reasons lists the broker's reasons of failed attempts and dead letters, for tests that must cover them all.
package reasons

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

var constant = regexp.MustCompile(`(?m)^(?:\t|const )Reason\w+ += "([^"]+)"`)

// Declared returns the value of each constant of a reason in modelDir, the folder of package model.
func Declared(t testing.TB, modelDir string) (values []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(modelDir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range constant.FindAllStringSubmatch(string(source), -1) {
			values = append(values, match[1])
		}
	}
	if len(values) < 35 {
		t.Fatalf("%s has only the reasons %q", modelDir, values)
	}
	return values
}
