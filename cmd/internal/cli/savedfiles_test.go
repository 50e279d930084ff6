package cli

import (
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"parley/internal/testkit/redistest"
)

// savedForms are what editors and shells make of a text.
var savedForms = map[string]func(string) string{
	"Windows":     func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") },
	"blank lines": func(text string) string { return "\n" + text + "  \n\t\n" },
	"indented":    func(text string) string { return "  " + strings.ReplaceAll(text, "\n", " \n  ") },
	"UTF-16": func(text string) string {
		encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		return encoded
	},
}

func resaved(t *testing.T, form, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return writeFile(t, form, savedForms[form](string(text)))
}

func TestACertificateWithOnlyACommonNameCanBePinned(t *testing.T) {
	t.Parallel()
	ca := redistest.NewAuthority(t)
	nameless := func(c *x509.Certificate) { c.Subject.CommonName, c.DNSNames, c.IPAddresses = "localhost", nil, nil }
	cert, key := ca.Issue(t, nameless)
	sibling, _ := ca.Issue(t, nameless)
	s := cli{t, "rediss://" + redistest.Start(t, redistest.TLSWith(ca, cert, key)).TLSAddr(), "shop"}
	for _, other := range []string{ca.File, sibling} {
		s.refused(5, []string{"queue", "list", "--redis-ca", other}, "without a subjectAltName", "the server's own certificate with --redis-ca")
	}
	for form := range savedForms {
		s.must("queue", "list", "--redis-ca", resaved(t, form, cert), "--redis-cert", resaved(t, form, cert), "--redis-key", resaved(t, form, key))
	}
}

func TestSavedFormsOfATokenFileAreRead(t *testing.T) {
	t.Parallel()
	h := newRemoteHost(t)
	line := h.env["PARLEY_TOKEN"] + "\n"
	h = h.with("PARLEY_TOKEN", "")
	for form, save := range savedForms {
		if r := h.with("PARLEY_TOKEN_FILE", writeFile(t, "token", save(line))).remotely("queue", "list"); r.code != 0 {
			t.Errorf("%s: %+v", form, r)
		}
	}
	h.with("PARLEY_TOKEN_FILE", writeFile(t, "token", line+line)).fails(2, "queue list", "exactly one line")
}

func TestFormsOfATimestampAreOneInstant(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	day := time.Now().AddDate(0, 0, 3).Format(time.DateOnly)
	send := func(clock string) []string {
		const line = `{"body": "x", "scheduled_time": %q, "properties": {"due": %[1]q}, "property_types": {"due": "time"}}`
		return []string{"send", "q", "--from-ndjson", writeFile(t, "m.ndjson", fmt.Sprintf(line, day+clock))}
	}
	clocks := []string{"T10:00:00Z", " 10:00:00Z", "T11:00:00+0100", " 11:00:00.000+01", " 05:00:00 -0500", " 10:00:00 UTC", "t10:00z"}
	for _, clock := range clocks {
		s.must(send(clock)...)
		s.must("send", "q", "--body", "x", "--at", day+clock)
	}
	for _, ambiguous := range []string{" 10:00:00", " 10:00:00 CST"} {
		s.refused(2, send(ambiguous), "line 1", ambiguous)
	}
	out, want := s.must("peek", "q", "--max", "99").out, day+"T10:00:00"
	if strings.Count(out, `"scheduled_time":"`+want) != 2*len(clocks) || strings.Count(out, `"due":"`+want) != len(clocks) {
		t.Errorf("got %s", out)
	}
}
