package sql

import (
	"bytes"
	"database/sql/driver"
	"encoding/hex"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"parley/sdk"
)

// PostgreSQL's OIDs of the types that have their own Go type. All others, such as numeric and uuid, are strings.
const (
	oidBool        = 16
	oidBytea       = 17
	oidInt8        = 20
	oidInt2        = 21
	oidInt4        = 23
	oidJSON        = 114
	oidFloat4      = 700
	oidFloat8      = 701
	oidDate        = 1082
	oidTimestamp   = 1114
	oidTimestamptz = 1184
	oidJSONB       = 3802
)

type rows struct {
	result *sdk.SQLResult
	next   func() [][]byte
}

// Columns implements driver.Rows.
func (r *rows) Columns() []string {
	names := make([]string, len(r.result.Columns))
	for i, column := range r.result.Columns {
		names[i] = column.Name
	}
	return names
}

// Close implements driver.Rows.
func (*rows) Close() error { return nil }

// Next implements driver.Rows.
func (r *rows) Next(into []driver.Value) (err error) {
	row := r.next()
	if row == nil {
		return io.EOF
	}
	for i, text := range row {
		if into[i], err = decode(r.result.Columns[i].Type, text); err != nil {
			return fmt.Errorf("column %s: %w", r.result.Columns[i].Name, err)
		}
	}
	return nil
}

func decode(oid uint32, text []byte) (driver.Value, error) {
	if text == nil {
		return nil, nil
	}
	switch oid {
	case oidBool:
		return strconv.ParseBool(string(text))
	case oidInt2, oidInt4, oidInt8:
		return strconv.ParseInt(string(text), 10, 64)
	case oidFloat4, oidFloat8:
		return strconv.ParseFloat(string(text), 64)
	case oidBytea:
		digits, isHex := bytes.CutPrefix(text, []byte(`\x`))
		if !isHex {
			return nil, fmt.Errorf("bytea_output must be hex, but the value begins with %.8q", text)
		}
		return hex.AppendDecode([]byte{}, digits)
	case oidJSON, oidJSONB:
		return text, nil
	case oidDate, oidTimestamp, oidTimestamptz:
		if t, ok := parseTime(string(text)); ok {
			return t, nil
		}
	}
	return string(text), nil // also infinity, which no time.Time can hold
}

// The ISO forms of a date, after its year. A zone has minutes and seconds only if it needs them.
var timeLayouts = []string{"-01-02 15:04:05Z07", "-01-02 15:04:05", "-01-02", "-01-02 15:04:05Z07:00", "-01-02 15:04:05Z07:00:00"}

// parseTime returns a time in UTC. It reads the year by itself, because package time knows neither BC nor years after 9999.
func parseTime(text string) (time.Time, bool) {
	text, beforeChrist := strings.CutSuffix(text, " BC")
	digits, rest, _ := strings.Cut(text, "-")
	year, err := strconv.Atoi(digits)
	if err != nil {
		return time.Time{}, false
	}
	if beforeChrist {
		year = 1 - year
	}
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, "-"+rest); err == nil { // in the year 0, which has a 29 February
			_, offset := t.Zone()
			return time.Date(year, t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second()-offset, t.Nanosecond(), time.UTC), true
		}
	}
	return time.Time{}, false
}
