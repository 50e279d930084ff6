package meter

import (
	"errors"
	"fmt"
)

// Why a module is rejected; errors.Is finds them in the error of Rewrite.
var (
	// ErrMalformed: the bytes are not a valid WebAssembly module.
	ErrMalformed = errors.New("malformed module")
	// ErrUnsupported: a proposal outside WebAssembly 2.0, tail calls and extended constants, such as threads or exceptions.
	ErrUnsupported = errors.New("unsupported feature")
	// ErrIndex: an index refers to nothing in the module.
	ErrIndex = errors.New("index out of range")
	// ErrReserved: the module uses a name that only the rewriter may use, or was rewritten before.
	ErrReserved = errors.New("reserved name")
	// ErrTooLarge: a limit that protects the host, such as the number of locals of a function, is exceeded.
	ErrTooLarge = errors.New("limit exceeded")
	// ErrCostly: compiling it would take more time or memory than a module of its size may.
	ErrCostly = errors.New("too costly to compile")
)

// Error says where and why a module was rejected.
type Error struct {
	Kind    error  // one of the Err… values of this package
	Section string // name of the section, or "header" outside any section
	Offset  int    // position in the module, in bytes
	Reason  string // what was found there
}

// Error implements error.
func (e *Error) Error() string {
	return fmt.Sprintf("%v: %s (%s section, offset %#x)", e.Kind, e.Reason, e.Section, e.Offset)
}

// Unwrap returns the kind.
func (e *Error) Unwrap() error { return e.Kind }
