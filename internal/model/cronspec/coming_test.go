package cronspec

import "testing"

func TestPreview(t *testing.T) {
	now := at(t, "2026-03-27T12:00:00Z")
	for _, test := range []struct{ spec, zone, want string }{
		{"0 0 */2 * 3", "", "Wed 2026-04-01 00:00, Wed 2026-04-15 00:00, Wed 2026-04-29 00:00, Wed 2026-05-13 00:00, Wed 2026-05-27 00:00 (UTC)"},
		{"30 2 * * *", "Europe/Stockholm", "Sat 2026-03-28 02:30, Sun 2026-03-29 03:00, Mon 2026-03-30 02:30, Tue 2026-03-31 02:30, Wed 2026-04-01 02:30 (Europe/Stockholm)"},
		{"@every 20s", "", "Fri 2026-03-27 12:00:20, Fri 2026-03-27 12:00:40, Fri 2026-03-27 12:01:00, Fri 2026-03-27 12:01:20, Fri 2026-03-27 12:01:40 (UTC)"},
		{"0 0 29 2 *", "", "Tue 2028-02-29 00:00, Sun 2032-02-29 00:00, Fri 2036-02-29 00:00, Wed 2040-02-29 00:00, Mon 2044-02-29 00:00 (UTC)"},
	} {
		s, err := Parse(test.spec, test.zone, now)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Preview(now, 5); got != test.want {
			t.Errorf("%s: got\n%s, want\n%s", test.spec, got, test.want)
		}
	}
	if got := (Schedule{}).Coming(now, 5); len(got) != 0 {
		t.Errorf("a schedule that never fires: got %v", got)
	}
}
