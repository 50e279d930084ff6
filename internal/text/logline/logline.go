// Package logline reads the level, message and fields of a line that a logging library has written: as JSON, as logfmt, or in the default
// format of Go's log/slog.
package logline

import (
	"encoding/json"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Record is what a line says.
type Record struct {
	Level   slog.Level
	Message string
	Fields  []slog.Attr // strings, int64, float64 and bools. A nested value is its JSON
}

// A line beyond these limits gets its level, and is otherwise left as it is.
const (
	maxFields = 64
	maxBytes  = 16 << 10
)

// Parse returns the record of a line. One that states no level is all message, and has the given level.
func Parse(level int, line string) Record {
	plain := Record{Level: slog.Level(level), Message: line}
	text := line[:min(len(line), maxBytes)]
	var record Record
	var hasLevel bool
	if strings.HasPrefix(text, "{") {
		record, hasLevel = parseJSON(text)
	} else if prefix := slogPrefix.FindStringSubmatch(text); prefix != nil {
		record.Level, hasLevel = levelNamed(prefix[1])
		record.Message, record.Fields = cutPairs(text[len(prefix[0]):])
	} else if strings.Contains(text, "level=") {
		if before, pairs := cutPairs(" " + text); before == "" {
			record, hasLevel = recordOf(pairs)
		}
	}
	if !hasLevel {
		return plain
	}
	if record.Message == "" || len(record.Fields) > maxFields || len(line) > maxBytes {
		return Record{Level: record.Level, Message: line}
	}
	return record
}

// PeekLevel is a cheap estimate of the level that Parse returns, for a rate limit. It does not check the line's syntax.
func PeekLevel(level int, line string) slog.Level {
	const maxPrefixBytes = 256
	if prefix := slogPrefix.FindStringSubmatch(line[:min(len(line), maxPrefixBytes)]); prefix != nil {
		stated, _ := levelNamed(prefix[1])
		return stated
	}
	for _, key := range [...]string{`"level":`, `"severity":`, `"log.level":`, "level="} {
		_, value, found := strings.Cut(line[:min(len(line), maxBytes)], key)
		if !found {
			continue
		}
		value = strings.TrimLeft(value, ` "`)
		if end := strings.IndexAny(value, ` ",}`); end >= 0 {
			value = value[:end]
		}
		if stated, found := levelNamed(value); found {
			return stated
		}
		number, _ := strconv.ParseInt(value, 10, 64)
		if stated, found := pinoLevels[number]; found {
			return stated
		}
	}
	return slog.Level(level)
}

const pair = ` ([^\s="]+)=("(?:[^"\\]|\\.)*"|[^\s"]*)`

var (
	// slogPrefix is what package log writes with any of its flags, and then a level.
	slogPrefix   = regexp.MustCompile(`^(?:\d{4}/\d\d/\d\d )?(?:\d\d:\d\d:\d\d(?:\.\d+)? )?(?:\S+\.go:\d+: )?((?:DEBUG|INFO|WARN|ERROR)(?:[+-]\d+)?) `)
	onePair      = regexp.MustCompile(pair)
	closingPairs = regexp.MustCompile(`(?:` + pair + `)+$`)
)

// cutPairs splits a text before the key=value pairs at its end.
func cutPairs(text string) (before string, pairs []slog.Attr) {
	at := closingPairs.FindStringIndex(text)
	if at == nil {
		return text, nil
	}
	for _, match := range onePair.FindAllStringSubmatch(text[at[0]:], -1) {
		value := match[2]
		if unquoted, err := strconv.Unquote(value); err == nil && value[0] == '"' {
			value = strings.ToValidUTF8(unquoted, "\uFFFD")
		}
		pairs = append(pairs, slog.String(match[1], value))
	}
	return text[:at[0]], pairs
}

// parseJSON also finds the level of a line that was truncated, but returns no message for it.
func parseJSON(text string) (record Record, hasLevel bool) {
	decoder := json.NewDecoder(strings.NewReader(text))
	_, _ = decoder.Token() // it is the brace
	var members []slog.Attr
	for decoder.More() {
		key, err := decoder.Token()
		var value json.RawMessage
		name, isName := key.(string)
		if err != nil || !isName || decoder.Decode(&value) != nil {
			break
		}
		members = append(members, slog.Attr{Key: name, Value: valueOf(value)})
	}
	record, hasLevel = recordOf(members)
	if !json.Valid([]byte(text)) {
		record.Message = ""
	}
	return record, hasLevel
}

func valueOf(raw json.RawMessage) slog.Value {
	text := string(raw)
	if integer, err := strconv.ParseInt(text, 10, 64); err == nil {
		return slog.Int64Value(integer)
	}
	isFraction := strings.ContainsAny(text, ".eE") // a longer integer keeps its digits as text
	if number, err := strconv.ParseFloat(text, 64); err == nil && isFraction {
		return slog.Float64Value(number)
	}
	switch raw[0] {
	case 't', 'f':
		return slog.BoolValue(text == "true")
	case '"':
		_ = json.Unmarshal(raw, &text) // the decoder has checked it
	}
	return slog.StringValue(text)
}

// The keys of slog, zap, zerolog, logrus, pino, winston, structlog, and of Google's and Elastic's formats.
var (
	levelKeys   = []string{"level", "severity", "log.level"}
	messageKeys = []string{"msg", "message", "event"}
	timeKeys    = []string{"time", "timestamp", "ts", "@timestamp"}
)

// recordOf takes the level and the message out of fields, and drops the time, since the host has its own.
func recordOf(fields []slog.Attr) (record Record, hasLevel bool) {
	take := func(keys []string) (value slog.Value, found bool) {
		for _, key := range keys {
			if i := slices.IndexFunc(fields, func(field slog.Attr) bool { return field.Key == key }); i >= 0 {
				value = fields[i].Value
				fields = slices.Delete(fields, i, i+1)
				return value, true
			}
		}
		return value, false
	}
	level, _ := take(levelKeys)
	_, hasTime := take(timeKeys)
	if message, found := take(messageKeys); found {
		record.Message = message.String()
	}
	if level.Kind() == slog.KindInt64 && hasTime { // without a time, it is more likely a user's data
		record.Level, hasLevel = pinoLevels[level.Int64()]
	} else {
		record.Level, hasLevel = levelNamed(level.String())
	}
	record.Fields = fields
	return record, hasLevel
}

var pinoLevels = map[int64]slog.Level{10: slog.LevelDebug, 20: slog.LevelDebug, 30: slog.LevelInfo, 40: slog.LevelWarn, 50: slog.LevelError, 60: slog.LevelError}

func levelNamed(name string) (level slog.Level, found bool) {
	switch strings.ToLower(name) {
	case "trace", "verbose":
		return slog.LevelDebug, true
	case "notice":
		return slog.LevelInfo, true
	case "warning":
		return slog.LevelWarn, true
	case "fatal", "critical", "panic", "dpanic":
		return slog.LevelError, true
	}
	err := level.UnmarshalText([]byte(name))
	return level, err == nil
}
