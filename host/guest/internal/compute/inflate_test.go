package compute

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/sdk/abi"
)

// inflateInChunks returns the output, its longest piece and the last status.
func inflateInChunks(format, data string, size int) (output []byte, longest int, status byte, err error) {
	var state, unused []byte
	for chunk := range slices.Chunk([]byte(data), size) {
		unused = append(unused, chunk...)
		for status = hasMoreOutput; status == hasMoreOutput; {
			result, err := Run(newCaller(func(int) {}), "inflate", listOf("format", format, "state", string(state)), unused)
			if err != nil {
				return output, longest, 0, err
			}
			end := 9 + int(binary.BigEndian.Uint32(result[5:]))
			status, unused, state = result[0], unused[binary.BigEndian.Uint32(result[1:]):], result[9:end]
			output, longest = append(output, result[end:]...), max(longest, len(result)-end)
		}
	}
	return output, longest, status, nil
}

func TestInflateResumesAnywhere(t *testing.T) {
	t.Parallel()
	var rows strings.Builder
	for random := rand.New(rand.NewPCG(1, 2)); rows.Len() < 300_000; {
		fmt.Fprintf(&rows, "%d,item%d\n", rows.Len(), random.IntN(1000))
	}
	for _, format := range []string{"gzip", "deflate", "deflate-raw"} {
		for text, size := range map[string]int{"": 1, rows.String()[:300]: 1, rows.String(): 9973, strings.Repeat("x", 6<<20): 1 << 20} {
			for _, level := range []string{"0", "1", "6"} {
				got, longest, status, err := inflateInChunks(format, mustRun(t, "compress", text, "format", format, "level", level), size)
				if err != nil || string(got) != text || status != isComplete || longest > pieceBytes+windowBytes {
					t.Errorf("%s at level %s: %d of %d bytes, %d at once, status %d: %v", format, level, len(got), len(text), longest, status, err)
				}
			}
		}
	}
}

func TestInflateReadsBlocksOfEveryType(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(3, 4))
	var text, data string
	for i := range 60 {
		piece := make([]byte, random.IntN(2000))
		for at := range piece {
			piece[at] = byte(random.IntN(1 << (i % 9)))
		}
		text, data = text+string(piece), data+mustRun(t, "compress", string(piece), "format", "deflate-raw", "level", fmt.Sprint(i%10), "more", "1")
	}
	for _, size := range []int{37, 1000, len(data)} {
		if got, _, status, err := inflateInChunks("deflate-raw", data, size); err != nil || string(got) != text || status != needsInput {
			t.Errorf("in chunks of %d: %d of %d bytes, status %d: %v", size, len(got), len(text), status, err)
		}
	}
}

func TestInflateReportsHowTheDataEnds(t *testing.T) {
	t.Parallel()
	member := mustRun(t, "compress", "ab", "format", "gzip")
	for data, want := range map[string]string{
		member + member:                 "abab 2 <nil>",
		member + "\x00ignored":          "ab 2 <nil>",
		member[:len(member)-1]:          "ab 0 <nil>",
		member[:len(member)-1] + "\x01": "ab 0 the data is not valid gzip: invalid checksum",
		member + "no second member":     "ab 0 the data is not valid gzip: gzip: invalid header",
		mustRun(t, "compress", "ab", "format", "gzip", "more", "1"): "ab 0 <nil>",
	} {
		if output, _, status, err := inflateInChunks("gzip", data, 1); fmt.Sprintf("%s %d %v", output, status, err) != want {
			t.Errorf("%q: got %s %d %v, want %s", data, output, status, err, want)
		}
	}
	_, err := Run(newCaller(func(int) {}), "inflate", listOf("format", "gzip", "state", strings.Repeat("\x01", 30)), nil)
	if rejected, ok := errors.AsType[*Error](err); !ok || rejected.Code != abi.ErrInvalid {
		t.Errorf("a made-up state gave %v", err)
	}
}
