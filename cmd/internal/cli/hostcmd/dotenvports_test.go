package hostcmd

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// Each script prints the warnings and the new variables of the folders in its arguments.
const (
	nodeEnvScript = `
import { loadEnv } from "./env.mjs";
console.log(JSON.stringify(process.argv.slice(1).map((folder) => {
  const Warnings = [];
  console.warn = (text) => Warnings.push(text);
  process.env = { REAL: "outer" };
  loadEnv(folder);
  return { Warnings, Values: process.env };
})));`
	pythonEnvScript = `
import io, json, os, pathlib, sys
from env_file import load_env
def read(folder):
    sys.stderr, os.environ = io.StringIO(), {"REAL": "outer"}
    load_env(pathlib.Path(folder))
    return {"Warnings": sys.stderr.getvalue().splitlines(), "Values": os.environ}
print(json.dumps([read(folder) for folder in sys.argv[1:]]))`
)

func TestProjectsReadDotenvAsDevDoes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	texts := append(slices.Collect(maps.Keys(dotenvValues)), "A=a\nK\x00=\x00v\x00\r\x00\n\x00", "A='\n'\nK=a\nK=`b`\nnonsense")
	for line := range badDotenvLines {
		texts = append(texts, "A=a\n"+line+"\nB=\"b\"\n")
	}
	var folders []string
	for _, text := range texts {
		folders = append(folders, t.TempDir())
		for _, name := range []string{dotenvFile, ".env.local", ".env.example"} {
			if err := os.WriteFile(filepath.Join(folders[len(folders)-1], name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	for lang, command := range map[string][]string{
		"node":   {"node", "--input-type=module", "-e", nodeEnvScript},
		"python": {"python3", "-B", "-c", pythonEnvScript},
	} {
		cmd := exec.CommandContext(t.Context(), command[0], append(command[1:], folders...)...)
		cmd.Dir = "../../plugintemplate/project/" + lang
		out, err := cmd.CombinedOutput()
		var got []struct {
			Warnings []string
			Values   map[string]string
		}
		if err != nil || json.Unmarshal(out, &got) != nil {
			t.Fatalf("%s: %v: %s", lang, err, out)
		}
		for i, text := range texts {
			env, warnings := dotenvOf(t, text)
			env.values["REAL"] = "outer"
			warnings = strings.TrimSpace(".env.local is ignored: put its variables in .env\n" + warnings)
			gotWarnings := strings.ReplaceAll(strings.Join(got[i].Warnings, "\n"), ".env:", ":")
			if !maps.Equal(got[i].Values, env.values) || gotWarnings != warnings {
				t.Errorf("%s reads %q as %q, and dev as %q with the warnings %q", lang, text, got[i], env.values, warnings)
			}
		}
	}
}
