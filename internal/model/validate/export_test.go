package validate

import "cmp"

// Kind returns the kind the validator was compiled for.
func (v Validator) Kind() string { return cmp.Or(v.kind, None) }
