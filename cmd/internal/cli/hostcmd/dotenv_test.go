package hostcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func dotenvOf(t *testing.T, text string) (dotenv, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), dotenvFile)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	env, warnings := readDotenv(path, func(name string) string { return map[string]string{"REAL": "outer"}[name] })
	return env, strings.ReplaceAll(strings.Join(warnings, "\n"), path, "")
}

// dotenvValues has the value of K in each file.
var dotenvValues = map[string]string{
	"A=a\n  # a comment\nK=v":            "v",
	"A=a\n\t# it's B=\"b\n  \nK=v":       "v",
	"K=a\nK=${K}b":                       "ab",
	"K='a\\\\b'#c":                       `a\\b`,
	"\xfe\xff\x00K\x00=\x00v":            "v",
	"K=v":                                "v",
	"K=":                                 "",
	"K=\nB=b":                            "",
	"K= # none yet":                      "",
	"K=''":                               "",
	"# é\n\n\t export K = a b \t\n":      "a b",
	"K: v":                               "v",
	"K=\u00a0v\u00a0":                    "v",
	"\ufeffK=v\r\nB=b\r\n":               "v",
	"B=b\rK=v\r":                         "v",
	"\xff\xfeK\x00=\x00\xe9\x00\r\x00":   "é",
	"K=old\nK=new":                       "new",
	"K=YQ==":                             "YQ==",
	"K=#a#b # one # two":                 "#a#b",
	`K="a # b" # it's "c"`:               "a # b",
	`K=it's`:                             "it's",
	`K={"a": "b\"\\"}`:                   `{"a": "b\"\\"}`,
	`K="{\"a\": \"b\"}"`:                 `{"a": "b"}`,
	`K="say \"b\""`:                      `say "b"`,
	`K="a\nb\\n\d\\"`:                    "a\nb\\n\\d\\",
	`K='C:\new\'`:                        `C:\new\`,
	"K=\"a\r\n# b\r\nC=c\r\n\"\r\nB=b":   "a\n# b\nC=c\n",
	"K='{\n \"a\": 1\n}'":                "{\n \"a\": 1\n}",
	"K=$2b$10$ABC$$(x)$":                 "$2b$10$ABC$$(x)$",
	`K="pa$SWORD\$REAL"`:                 "pa$SWORD$REAL",
	"K='${REAL}$REAL'":                   "${REAL}$REAL",
	"B='$x'\nREAL=inner\nK=${B}/${REAL}": "$x/outer",
}

// badDotenvLines has a part of the warning about each line.
var badDotenvLines = map[string]string{
	"sesame":           "NAME=VALUE",
	"set K=sesame":     "NAME=VALUE",
	`K="sesame`:        "not closed",
	`K='sesa'me`:       "text follows",
	`K="sesa"me=1`:     "text follows",
	"K=“sesame”":       "curly",
	"K=sesam\xe9":      "UTF-8",
	"K=${sesame}":      "single quotes",
	"K=${REAL:-sesam}": "single quotes",
	"K=sesame$REAL":    "single quotes",
}

func TestDotenvValues(t *testing.T) {
	t.Parallel()
	for text, want := range dotenvValues {
		if env, warnings := dotenvOf(t, text); env.getenv("K") != want || warnings != "" {
			t.Errorf("%q: got %q, want %q; warnings: %s", text, env.getenv("K"), want, warnings)
		}
	}
}

func TestDotenvSkipsABadLineWithoutQuotingIt(t *testing.T) {
	t.Parallel()
	for line, want := range badDotenvLines {
		env, warnings := dotenvOf(t, "A=a\n"+line+"\nB=\"b\"\n")
		isExplained := strings.HasPrefix(warnings, ":2 is ignored") && strings.Contains(warnings, want) && !strings.Contains(warnings, "sesa")
		if got := env.getenv("A") + env.getenv("K") + env.getenv("B"); got != "ab" || !isExplained {
			t.Errorf("%q: got %q; warnings: %s", line, got, warnings)
		}
	}
	// PowerShell's >> appends UTF-16.
	if env, warnings := dotenvOf(t, "A=a\nK\x00=\x00v\x00\r\x00\n\x00"); env.getenv("A") != "a" || strings.Count(warnings, "save it as UTF-8") != 1 {
		t.Errorf("warnings: %s", warnings)
	}
}

func TestDotenvYieldsToTheEnvironment(t *testing.T) {
	t.Parallel()
	if env, _ := dotenvOf(t, "REAL=inner\nOTEL_SDK_DISABLED=true"); env.getenv("REAL")+env.getenv("OTEL_SDK_DISABLED") != "outer" {
		t.Errorf("got %v", env.values)
	}
	if _, warnings := readDotenv(t.TempDir(), os.Getenv); warnings != nil {
		t.Errorf("a folder: %v", warnings)
	}
}
