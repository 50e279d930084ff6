package guest

import (
	"errors"

	"parley/internal/runner/projection"
	"parley/sdk/abi"
)

// The fuel cost of one byte of JSON and of one byte of a spec, as a number of bytes copied. They cover the worst case; typical input takes a tenth.
const (
	jsonPrice = 16 * bytesPerUnit
	specPrice = 64 * bytesPerUnit
)

// Bounds of what an instance keeps from one call, or attempt, to the next.
const (
	keptSpecs = 64 << 10 // bytes of all specs together; parsed they take up to a hundred times that
	keptCut   = 64 << 10 // bytes of the buffer for projected documents
)

// cuts projects JSON documents for one instance's guest. It caches the last result, for a guest that asks again with a larger buffer.
type cuts struct {
	specs     map[string]*projection.Projection
	specBytes int
	body      []byte // the source of last; nil: there is none
	by        *projection.Projection
	last      []byte
}

// reset clears the previous attempt, but keeps its parsed specs.
func (c *cuts) reset() {
	if c.body == nil {
		return
	}
	c.body, c.by = nil, nil
	if cap(c.last) > keptCut {
		c.last = nil
	}
}

// parse returns the projection of a spec, from the cache if it was parsed before.
func (c *cuts) parse(spec []byte) (*projection.Projection, error) {
	if p := c.specs[string(spec)]; p != nil {
		return p, nil
	}
	p, err := projection.Parse(string(spec))
	if err != nil {
		return nil, err
	}
	if c.specBytes += len(spec); c.specs == nil || c.specBytes > keptSpecs {
		c.specs, c.specBytes = make(map[string]*projection.Projection), len(spec)
	}
	c.specs[string(spec)] = p
	return p, nil
}

// made reports whether last is the result of applying p to body.
func (c *cuts) made(body []byte, p *projection.Projection) bool {
	return len(c.body) > 0 && len(body) == len(c.body) && &body[0] == &c.body[0] && p == c.by
}

// messageJSON returns those members of a body that a spec names.
func messageJSON(in *instance, a args) int64 {
	m, spec, buf := in.message(&a), a.buf(), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	if len(spec) > projection.MaxSpec {
		return int64(abi.ErrInvalid)
	}
	in.pay(len(spec) * specPrice) // even for a cached spec: fuel use must not depend on the instance's history
	c := &in.cuts
	p, err := c.parse(spec)
	if err != nil {
		return int64(abi.ErrInvalid)
	}
	if !c.made(m.Body, p) {
		in.pay(len(m.Body) * jsonPrice)
		c.body = nil
		if c.last, err = p.Append(c.last[:0], m.Body); err != nil {
			return int64(formatErrno(err))
		}
		c.body, c.by = m.Body, p
	}
	return fill(in, buf, c.last)
}

// formatErrno is the code for a body that cannot be read.
func formatErrno(err error) abi.Errno {
	if errors.Is(err, projection.ErrTooDeep) {
		return abi.ErrTooDeep
	}
	return abi.ErrFormat
}

// messageJSONOffset returns the offset of a body's JSON syntax error.
func messageJSONOffset(in *instance, a args) int64 {
	m := in.message(&a)
	if a.err != 0 {
		return int64(a.err)
	}
	in.pay(len(m.Body) * jsonPrice)
	return int64(projection.Offset(m.Body))
}
