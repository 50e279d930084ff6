package abi

import "strings"

// EscapePath percent-encodes the bytes that are not allowed in the path of a URL, such as | and those outside ASCII, and leaves existing escapes
// as they are. Given a path with such a byte, net/url would decode all its escapes and encode it again, which turns %2F into a slash.
func EscapePath(path string) string {
	const digits = "0123456789ABCDEF"
	escaped := make([]byte, 0, len(path))
	for _, c := range []byte(path) {
		if c <= ' ' || c > '~' || strings.IndexByte("\"<>\\^`{|}", c) >= 0 {
			escaped = append(escaped, '%', digits[c>>4], digits[c&15])
		} else {
			escaped = append(escaped, c)
		}
	}
	return string(escaped)
}
