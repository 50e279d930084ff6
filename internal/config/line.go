package config

// Line is the line of the value that path leads to (keys and indexes), or of the
// deepest part of it that is there; 1 in a document without values.
func (d Document) Line(path ...any) int { return d.line(path...) }
