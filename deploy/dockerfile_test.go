package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// tree is the folder that docker build is given.
const tree = ".."

// built is where the build stage puts what it makes.
const built = "/out/"

// instruction is one of a Dockerfile.
type instruction struct{ word, rest string }

// stages reads the instructions of each stage of the Dockerfile.
func stages(t *testing.T) (all [][]instruction) {
	t.Helper()
	text, err := os.ReadFile("Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", "")) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		word, rest, _ := strings.Cut(line, " ")
		if word == "FROM" {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], instruction{word, rest})
	}
	if len(all) != 2 || all[1][0].rest != "scratch" {
		t.Fatalf("the Dockerfile has %d stages, want a build and one from scratch", len(all))
	}
	return all
}

// runBuild does what the build stage does, on this machine, and returns the folder that stands for /out.
func runBuild(t *testing.T, stage []instruction) string {
	t.Helper()
	out := t.TempDir()
	for _, i := range stage {
		switch i.word {
		case "FROM", "WORKDIR", "COPY", "ARG":
		case "RUN":
			if strings.HasPrefix(i.rest, "apt-get ") { // this machine's packages stand in
				continue
			}
			cmd := exec.Command("sh", "-c", strings.ReplaceAll(i.rest, built, out+"/"))
			cmd.Dir = tree
			cmd.Env = append(os.Environ(), "VERSION=v0-image", "COMMIT=c0ffee", "GOFLAGS="+os.Getenv("GOFLAGS")+" -buildvcs=false")
			if said, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("RUN %s: %v\n%s", i.rest, err, said)
			}
		default:
			t.Fatalf("the test does not know what %s does in a build", i.word)
		}
	}
	return out
}

// copied is what COPY --from=build takes: from the folder that stands for /out, or from a Debian, which this machine is too.
func copied(rest, out string) (from, to string, err error) {
	words := strings.Fields(rest)
	if len(words) != 3 || words[0] != "--from=build" {
		return "", "", fmt.Errorf("COPY %s: want --from=build, a file and its place", rest)
	}
	if name, made := strings.CutPrefix(words[1], built); made {
		return filepath.Join(out, name), words[2], nil
	}
	return words[1], words[2], nil
}

// wordsOf reads the JSON form of ENTRYPOINT and CMD: there is no shell for the other.
func wordsOf(t *testing.T, rest string) (words []string) {
	t.Helper()
	if err := json.Unmarshal([]byte(rest), &words); err != nil {
		t.Fatalf("%s: %v", rest, err)
	}
	return words
}

// TestTheDockerfileHasTheGoOfTheModule.
func TestTheDockerfileHasTheGoOfTheModule(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(tree, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	_, version, _ := strings.Cut(string(text), "\ngo ")
	version, _, _ = strings.Cut(version, "\n")
	if from := stages(t)[0][0].rest; from != "golang:"+version+" AS build" {
		t.Errorf("it is built from %s, and go.mod wants Go %s", from, version)
	}
}
