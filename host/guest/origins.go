package guest

import "bytes"

// origin is where a guest was when it printed a line.
type origin struct {
	span     int
	replayed bool
}

// lineOrigins has the origins of the last lines of a stream. It is empty while all have the zero origin.
type lineOrigins []lineRun

// lineRun is a number of consecutive lines with one origin.
type lineRun struct {
	origin
	lines int
}

// noteOrigin records the origin of the lines that begin in p, which is about to be written.
func (t *tail) noteOrigin(p []byte, from origin) {
	if len(p) == 0 || t.origins == nil && from == (origin{}) {
		return
	}
	begun := bytes.Count(p[max(len(p)-t.limit, 0):len(p)-1], []byte("\n"))
	if len(t.buf) == 0 || t.buf[len(t.buf)-1] == '\n' {
		begun++
	}
	switch last := len(t.origins) - 1; {
	case begun == 0:
	case last >= 0 && t.origins[last].origin == from:
		t.origins[last].lines += begun
	default:
		t.origins = append(t.origins[max(len(t.origins)-maxLines, 0):], lineRun{from, begun})
	}
}

// ofLast returns the origins of the last n lines.
func (o lineOrigins) ofLast(n int) []origin {
	all := make([]origin, n)
	for i := len(o) - 1; i >= 0 && n > 0; i-- {
		for range min(o[i].lines, n) {
			n--
			all[n] = o[i].origin
		}
	}
	return all
}

func (o lineOrigins) keepReplayed() {
	for i := range o {
		o[i].replayed = false
	}
}
