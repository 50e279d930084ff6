package cli

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"parley/api"
	"parley/broker"
	"parley/internal/english"
)

// sentFile is the file of send --from-ndjson.
type sentFile struct {
	out  *console
	name string
	in   *os.File // nil: standard input

	warned bool // that dialog messages become plain ones
}

// alone refuses what else describes a message, and opens the file.
func (f *sentFile) alone(cmd *cobra.Command, args []string) (err error) {
	if len(args) > 1 {
		return usage("--from-ndjson takes every field from the file: remove %q", args[1])
	}
	own := cmd.NonInheritedFlags()
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		if err == nil && flag.Name != "from-ndjson" && own.Lookup(flag.Name) != nil {
			err = usage("--from-ndjson takes every field from the file: remove --%s", flag.Name)
		}
	})
	if err != nil || f.name == "-" {
		return err
	}
	if f.in, err = os.Open(f.name); err != nil {
		return usage("--from-ndjson %s cannot be read: %v", f.name, errors.Unwrap(err))
	}
	return nil
}

// sending is how far a file has been sent.
type sending struct {
	api.BatchReceipt
	lines int // up to this line all was accepted
}

// send sends what the file says. One that can be read twice is checked first.
func (f *sentFile) send(cmd *cobra.Command, c *connection, queue string) error {
	in := cmd.InOrStdin()
	if f.in != nil {
		defer func() { _ = f.in.Close() }()
		in = f.in
	}
	q, err := c.admin.Queue(cmd.Context(), queue)
	if err != nil {
		return err
	}
	most := 0
	if info, err := statOf(f.in); err == nil && info.Mode().IsRegular() {
		err := f.each(in, q.MaxMessageSize, func(int, broker.Outgoing) error { most++; return nil })
		if err != nil {
			return fmt.Errorf("nothing was sent: %w", err)
		}
		if _, err := f.in.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
	far := f.out.progress("sending "+f.name, most)
	s := sending{BatchReceipt: api.BatchReceipt{Queue: queue}}
	err = s.all(cmd, c, f, in, q.MaxMessageSize, far)
	far.end()
	if err != nil {
		return s.stopped(err, f.name)
	}
	return f.out.object(cmd, s.BatchReceipt, "queue", queue, "count", s.Count, "duplicates", s.Duplicates, "sequence number", s.First, "last", s.Last)
}

func statOf(file *os.File) (os.FileInfo, error) {
	if file == nil {
		return nil, os.ErrInvalid
	}
	return file.Stat()
}

// each calls do with the message of every line, and says of which line it is when one is refused. Empty lines are passed over.
func (f *sentFile) each(in io.Reader, limit int, do func(line int, m broker.Outgoing) error) error {
	r := bufio.NewReaderSize(transform.NewReader(in, unicode.BOMOverride(transform.Nop)), 1<<16)
	for n := 1; ; n++ {
		text, readErr := r.ReadBytes('\n')
		if readErr != nil && readErr != io.EOF {
			return fmt.Errorf("reading line %d of %s: %w", n, f.name, readErr)
		}
		text = bytes.TrimPrefix(text, []byte("\ufeff")) // concatenated files have a byte order mark each
		if len(bytes.TrimSpace(text)) > 0 {
			m, err := f.message(text, limit)
			if err != nil {
				return fmt.Errorf("line %d of %s: %w", n, f.name, err)
			}
			if err := do(n, m); err != nil {
				return err
			}
		}
		if readErr == io.EOF {
			return nil
		}
	}
}

// message parses and validates one line.
func (f *sentFile) message(text []byte, limit int) (broker.Outgoing, error) {
	var line messageLine
	m, err := line.parse(text)
	if err == nil {
		err = broker.CheckPlainType(m.Type)
	}
	if err == nil {
		err = broker.CheckOutgoing(&m, limit)
	}
	if err == nil && line.Conversation != "" && !f.warned {
		f.warned = true
		f.out.warn("dialog messages are sent as plain messages, without their conversation and priority; parley deadletter resubmit keeps both")
	}
	return m, err
}

// all sends the messages in order, a batch a call. After an interrupt it still sends the lines that it has read: a pipe cannot replay them.
func (s *sending) all(cmd *cobra.Command, c *connection, f *sentFile, in io.Reader, limit int, far *progress) error {
	var batch []broker.Outgoing
	var failed error
	bytes, last := 0, 0
	ctx, cancel := withSendGrace(cmd.Context())
	defer cancel()
	flush := func() error {
		if len(batch) == 0 {
			return nil
		}
		receipts, err := c.Send(ctx, s.Queue, batch...)
		if err != nil {
			failed = err // it may be stored all the same: it is not sent again
			return err
		}
		for _, r := range receipts {
			if r.Duplicate {
				s.Duplicates++
				continue
			}
			if s.First == 0 {
				s.First = r.SequenceNumber
			}
			s.Last = r.SequenceNumber
		}
		s.Count, s.lines = s.Count+len(batch), last
		far.add(len(batch))
		batch, bytes = batch[:0], 0
		return nil
	}
	err := f.each(flushingReader{cmd.Context(), in, time.Tick(flushEvery), flush}, limit, func(line int, m broker.Outgoing) error {
		if len(batch) == sendBatch || len(batch) > 0 && bytes+m.Size() > sendBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		batch, bytes, last = append(batch, m), bytes+m.Size(), line
		return nil
	})
	if failed != nil {
		return failed
	}
	return errors.Join(err, flush()) // also what stands before a bad line
}

// stopped says how far it came, and how to go on.
func (s *sending) stopped(err error, name string) error {
	if errors.Is(err, broker.ErrUnknownStored) {
		return fmt.Errorf("%s of %s accepted, up to line %d; the next lines may be stored too: %w", english.Plural(s.Count, "message"), name, s.lines, err)
	}
	if s.lines == 0 {
		return fmt.Errorf("no message was accepted: %w", err)
	}
	return fmt.Errorf("%s accepted, up to line %d; fix the error, then send the remaining lines (tail -n +%d %s | parley send %s --from-ndjson -): %w",
		english.Plural(s.Count, "message")+" of "+name+" were", s.lines, s.lines+1, name, s.Queue, err)
}
