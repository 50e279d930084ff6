// Command files is a plugin that runs the file operation that a message names, and prints the result.
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/sdk"
)

var (
	atStart  = fmt.Sprintf("%q %q", os.Args, os.Environ())
	leftOpen []*os.File
)

func init() {
	if os.Getenv("CRASH") != "" {
		panic("CRASH is set")
	}
	_ = os.WriteFile("/tmp/start", nil, 0o600) // no attempt may find it
	sdk.Handle(func(u *sdk.Unit) error {
		for m := range u.Messages() {
			for step := range strings.SplitSeq(string(m.Body()), ";") {
				verb, name, _ := strings.Cut(step, " ")
				if err := run(verb, name); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

func main() {}

func run(verb, name string) error {
	switch verb {
	case "start":
		fmt.Println(atStart)
	case "length":
		fmt.Println(len(os.Getenv(name)))
	case "read":
		content, err := os.ReadFile(name)
		fmt.Println(string(content))
		return err
	case "optional":
		_, err := os.ReadFile(name)
		fmt.Println(errors.Is(err, fs.ErrNotExist))
	case "glob":
		if matches, _ := filepath.Glob(name); matches == nil {
			return fmt.Errorf("pattern matches no files: %#q", name) // as template.ParseGlob
		}
	case "walk":
		return fs.WalkDir(os.DirFS("/"), name, func(path string, _ fs.DirEntry, err error) error {
			fmt.Println(path)
			return err
		})
	case "write":
		return os.WriteFile(name, []byte("written"), 0o600)
	case "remove":
		return os.Remove(name)
	case "close-stdin":
		return os.Stdin.Close()
	case "leak":
		file, err := os.CreateTemp("", "")
		leftOpen = append(leftOpen, file)
		return err
	case "write-leaked":
		_, err := leftOpen[0].Write(megabyte)
		return err
	case "create":
		file, err := os.CreateTemp("", "")
		if err != nil {
			return err
		}
		return file.Close()
	case "forever":
		for {
			if err := run(name, ""); err != nil {
				return err
			}
		}
	default:
		return fmt.Errorf("unknown verb %s", verb)
	}
	return nil
}

var megabyte = make([]byte, 1<<20)
