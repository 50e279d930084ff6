package record

import (
	"strconv"
	"strings"
)

// The storage formats that this build supports. A namespace starts at FirstFormat, which every release reads. It moves to a later
// format when a feature that needs one is first applied (see gatedFeatures in package define), and older builds then reject it.
const (
	FirstFormat  = 1
	LatestFormat = 4
)

// RangeFormat is the first format in which readers hold plain messages outside the pending list. Only an operator turns it on.
const RangeFormat = 4

// Stamp encodes the version of a catalog: a number that it never had, the format, and the build that wrote it.
// In FirstFormat it is the bare number, because release 0.1 runs INCR on it after it has stored its change.
func Stamp(number int64, format int, build string) string {
	version := strconv.FormatInt(number, 10)
	if format == FirstFormat {
		return version
	}
	return version + "|" + strconv.Itoa(format) + "|" + Escape(build)
}

// Stamped returns the format and build of a catalog version. A bare number or an empty version is in FirstFormat and names no build.
func Stamped(version string) (format int, build string) {
	f := strings.SplitN(version, "|", 3)
	if len(f) < 3 {
		return FirstFormat, ""
	}
	format, err := strconv.Atoi(f[1])
	if err != nil {
		format = 0
	}
	return format, Unescape(f[2])
}

// importing reads as a format that no release supports, so older builds reject the namespace too.
const importing = "|0|(unfinished%20import)"

// ImportMarker is the version of a catalog until the import with that number is complete.
func ImportMarker(number int64) string { return strconv.FormatInt(number, 10) + importing }

// IsImporting reports whether a catalog's version is an ImportMarker.
func IsImporting(version string) bool { return strings.HasSuffix(version, importing) }
