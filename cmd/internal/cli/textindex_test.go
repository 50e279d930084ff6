package cli

import (
	"strings"
	"testing"

	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestTheTextIndexStaysOffUntilItIsTurnedOn(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	pg, s := pgtest.Start(t).NewDatabase(t, ""), cli{t, redistest.Shared(t).URL(), redistest.Namespace(t)}
	databases := "databases: [{name: shop, url: 'file:" + writeFile(t, "url", pg.URL) + "'}]\n"
	file := writeFile(t, "f.yaml", databases+"queues: [{name: q, jobs: {history: {database: shop}}}]")
	migrate := []string{"database", "migrate", "-f", file, "--owner-url", pg.OwnerURL}
	for _, step := range [][2]string{{"--text-index=off", "0"}, {"--text-index=", "0"}, {"--text-index=on", "1"}, {"--text-index=", "1"}} {
		s.must(append(migrate, step[0])...)
		if got := pgtest.Exec(t, pg.OwnerURL, "SELECT count(*) FROM pg_indexes WHERE indexname = 'job_history_by_text'"); got != step[1] {
			t.Errorf("after %s there are %s indexes", step[0], got)
		}
		if out := s.run("doctor", "-f", file).out; strings.Contains(out, "no text index") {
			t.Errorf("after %s, doctor says %s", step[0], out)
		}
	}
	if _, err := pgtest.Connect(t, pg.OwnerURL).Exec(t.Context(), "BEGIN; SELECT FROM parley.job_history"); err != nil {
		t.Fatal(err)
	}
	s.refused(1, append(migrate, "--text-index=off"), "try again when it has ended")
	wantContains(t, s.must(append(migrate, "--text-index=off", "--print")...).out, "DROP INDEX")
	s.refused(2, append(migrate, "--text-index=maybe"), "on or off")
	s.refused(2, []string{"database", "migrate", "-f", writeFile(t, "g.yaml", databases), "--text-index=off"}, "jobs.history")
}
