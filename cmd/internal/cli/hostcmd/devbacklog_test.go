package hostcmd

import (
	"bytes"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
)

func TestBacklogDropsLinesOnlyWhileNothingReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		var warning string
		b := newBacklog(writer, func(text string, args ...any) { warning = fmt.Sprint(text, args) })
		for range backlogLines + 1 + 5 {
			fmt.Fprintln(b, "unread")
		}
		output := make(chan []byte)
		go func() {
			all, _ := io.ReadAll(reader)
			output <- all
		}()
		synctest.Wait()
		for range 2 * backlogLines {
			fmt.Fprintln(b, "kept")
		}
		b.close()
		_ = writer.Close()
		if kept := bytes.Count(<-output, []byte("kept")); kept != 2*backlogLines || warning != "output was dropped, because nothing read it[lines 5]" {
			t.Errorf("%d lines were kept, with the warning %q", kept, warning)
		}
	})
}
