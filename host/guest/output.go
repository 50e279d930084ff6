package guest

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"time"

	"parley/internal/model"
	"parley/internal/text/logline"
)

// output captures what a guest prints. It streams lines to the host's log during the attempt, and keeps the last bytes for the result.
type output struct {
	in      *instance
	stdout  tail
	stderr  tail
	outLine openLine     // of stdout, for the host's log
	errLine openLine     // of stderr
	replies bool         // stdout is a WASI command's reply, not a log
	log     *slog.Logger // the host's, for this attempt; nil until it is used
	logSpan int          // the span that log names
}

// openLine is the beginning of a line that a guest has not ended yet.
type openLine struct {
	text []byte // at most maxLineBytes
	size int
}

func (b *openLine) add(p []byte) {
	b.size += len(p)
	b.text = append(b.text, p[:min(len(p), maxLineBytes-len(b.text))]...)
}

func (b *openLine) reset() { b.text, b.size = b.text[:0], 0 }

// logsNow reports whether the guest's output currently goes to the host's log. Output during startup belongs to no attempt.
func (o *output) logsNow() bool { return o.in.plugin.logs.log != nil && o.in.handling() }

// forward writes a line to the host's log while the attempt runs, unless the plugin has used up its share of this second.
func (o *output) forward(level int, stream, text string, size int) (told bool) {
	s := o.in.plugin.logs
	allowed, skipped := s.share(logline.PeekLevel(level, text), text, mono()/int64(time.Second))
	if (allowed || skipped > 0) && o.in.counted { // time spent logging does not count as the guest's
		defer o.in.endWait(o.in.beginWait())
	}
	if skipped > 0 {
		s.log.Warn("guest log lines were dropped by the rate limit", "lines", skipped, "lines_per_second", linesPerSecond, "bytes_per_second", bytesPerSecond)
	}
	if !allowed {
		o.dropped(1)
		return false
	}
	span := o.in.activeSpan()
	if o.log == nil || span != o.logSpan {
		o.log, o.logSpan = s.of(o.in.inv, o.in.traceparentOf(span)), span
	}
	text = cutLine(text, size)
	record := logline.Parse(level, text)
	fields := slog.Attr{Key: "fields", Value: slog.GroupValue(record.Fields...)} // a guest must not set the host's keys
	o.log.LogAttrs(context.Background(), record.Level, record.Message, slog.String("stream", stream), fields)
	if inv := o.in.inv; inv.Recorder != nil {
		inv.Recorder.Logged(inv, model.LogLine{Time: o.in.now(), Level: level, Stream: stream, Text: text, Span: span})
	}
	return true
}

// dropped counts lines beyond the rate limit.
func (o *output) dropped(lines int) {
	o.in.reported().droppedLines += lines
	if r := o.in.inv.Recorder; r != nil {
		r.Dropped(lines)
	}
}

// floodLines is how many lines an attempt may lose before print stops searching each write for lines of another level.
const floodLines = 10_000

// print forwards the complete lines in p. In a flood, it only counts those after a dropped one, which takes no longer than copying them.
func (o *output) print(b *openLine, level int, stream string, p []byte) {
	for {
		line, rest, ended := bytes.Cut(p, []byte("\n"))
		b.add(line)
		if !ended {
			return
		}
		told := o.endLine(b, level, stream)
		if p = rest; told || o.in.reported().droppedLines < floodLines {
			continue
		}
		if last := bytes.LastIndexByte(p, '\n'); last >= 0 {
			lines := bytes.Count(p, []byte("\n"))
			o.in.plugin.logs.skip(lines)
			o.dropped(lines)
			p = p[last+1:]
		}
		b.add(p)
		return
	}
}

// endLine forwards the line that b holds, and begins the next.
func (o *output) endLine(b *openLine, level int, stream string) (told bool) {
	defer b.reset()
	text := o.in.secrets.hide(string(b.text), false, b.size > len(b.text))
	return o.forward(level, stream, strings.TrimSuffix(text, "\r"), b.size)
}

// endLines forwards any unterminated lines when the attempt ends.
func (o *output) endLines() {
	if o.outLine.size > 0 {
		o.endLine(&o.outLine, levelStdout, "stdout")
	}
	if o.errLine.size > 0 {
		o.endLine(&o.errLine, levelStderr, "stderr")
	}
}
