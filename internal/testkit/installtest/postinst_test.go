//go:build long

package installtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The script finds only stand-ins for the programs that could change this machine, or wait for another.
func TestAnUpgradeAcrossFormatsPrintsItsStepsAndStartsNothing(t *testing.T) {
	dir := t.TempDir()
	for _, program := range []string{"useradd", "systemctl", "deb-systemd-invoke", "parley"} {
		if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\necho \"ran "+program+" $*\"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	s := shell{dir: ".", env: []string{"PATH=" + dir + ":/usr/bin:/bin"}, uid: uint32(os.Getuid())}
	for previous, wantSteps := range map[string]bool{"": false, "0.9.0": true, "0.10.0": true, "0.10.0+3.gabc": true, "0.11.0~rc1": false, "0.11.0": false, "1.0.0": false} {
		said := s.run(t, `sh ../../../packaging/debian/postinst configure "$1"`, previous)
		if hasSteps := strings.Contains(said, "parley upgrade-format --dry-run -f") && strings.Contains(said, "restart --no-block"); hasSteps != wantSteps {
			t.Errorf("from %q it printed:\n%s", previous, said)
		}
		for line := range strings.Lines(said) {
			if ran, isCall := strings.CutPrefix(strings.TrimSpace(line), "ran "); isCall && !strings.HasPrefix(ran, "useradd ") && ran != "systemctl daemon-reload" {
				t.Errorf("from %q it ran %s", previous, ran)
			}
		}
	}
}
