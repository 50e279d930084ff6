package httpapi

import (
	"net/url"
	"strings"
)

// segmentMark precedes a name that a path would lose, even if it is percent-encoded. No id has a control character.
const segmentMark = "\t"

func isLostInPath(name string) bool { return name == "." || name == ".." || name == "/" }

func escapeSegment(name string) string {
	if isLostInPath(name) {
		name = segmentMark + name
	}
	return url.PathEscape(name)
}

func unmarkSegment(segment string) string {
	if name := strings.TrimPrefix(segment, segmentMark); isLostInPath(name) {
		return name
	}
	return segment
}
