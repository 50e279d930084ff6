package cronspec

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	_ "time/tzdata" // so that a host without zone files knows the same zones
)

// zoneName is the alphabet of the IANA database.
var zoneName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+){0,2}$`)

// splitZone takes a TZ= or CRON_TZ= prefix off words and returns the zone's name, "UTC" when there is none.
func splitZone(words []string, timeZone string) (string, []string, error) {
	name := timeZone
	if len(words) > 0 {
		prefix, value, found := strings.Cut(words[0], "=")
		if found && (prefix == "TZ" || prefix == "CRON_TZ") {
			switch {
			case value == "":
				return "", nil, refuse(ErrZone, "%s names no zone", words[0])
			case len(words) == 1:
				return "", nil, refuse(ErrSpec, "nothing follows %s", words[0])
			case name != "" && name != value:
				return "", nil, refuse(ErrZone, "time zone: the spec says %s, the setting %s; leave one out", value, name)
			}
			name, words = value, words[1:]
		}
	}
	return cmp.Or(name, "UTC"), words, nil
}

// loadZone returns the named zone. It rejects the names whose meaning depends on the host's own files.
func loadZone(name string) (*time.Location, error) {
	switch {
	case !zoneName.MatchString(name):
		return nil, refuse(ErrZone, "time zone %q is not the name of an IANA zone such as Europe/Stockholm", name)
	case name == "Local", name == "localtime", name == "posixrules", name == "Factory",
		strings.HasPrefix(name, "posix/"), strings.HasPrefix(name, "right/"):
		return nil, refuse(ErrZone, "time zone %q is not the same on every host; name an IANA zone such as Europe/Stockholm", name)
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, refuse(ErrZone, "time zone %q is not in the IANA database; name one such as Europe/Stockholm", name)
	}
	return zone, nil
}
