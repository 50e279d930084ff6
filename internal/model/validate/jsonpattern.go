package validate

import (
	"fmt"
	"regexp"
	"regexp/syntax"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// patterns compiles the patterns of a collection within MaxPatternSize for all of them.
type patterns struct {
	known map[string]*pattern
	size  int
}

// pattern is a compiled pattern and the number of its instructions, to which match time is roughly proportional.
type pattern struct {
	*regexp.Regexp
	size int
}

func (p *patterns) compile(text string) (jsonschema.Regexp, error) {
	if known := p.known[text]; known != nil {
		return known, nil // the library asks twice: first whether it is a pattern at all
	}
	size, err := patternSize(text)
	if err != nil {
		return nil, err
	}
	if p.size += size; p.size > MaxPatternSize {
		return nil, fmt.Errorf("the patterns are together larger than %d instructions: repeat less, or use maxLength", MaxPatternSize)
	}
	compiled, err := regexp.Compile(text)
	if err != nil {
		return nil, err
	}
	if p.known == nil {
		p.known = map[string]*pattern{}
	}
	p.known[text] = &pattern{compiled, size}
	return p.known[text], nil
}

// patternSize estimates the instructions of a pattern without making them.
func patternSize(text string) (int, error) {
	if len(text) > MaxPatternBytes {
		return 0, fmt.Errorf("a pattern has %d bytes, at most %d are allowed", len(text), MaxPatternBytes)
	}
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return 0, err
	}
	return instructions(tree), nil
}

func instructions(tree *syntax.Regexp) int {
	n := 1 + len(tree.Rune)/2
	for _, part := range tree.Sub {
		n += instructions(part)
	}
	if tree.Op == syntax.OpRepeat {
		n *= max(tree.Min, tree.Max, 1)
	}
	return n
}

// sizeOf returns the instruction count of a pattern that patterns compiled.
func sizeOf(r jsonschema.Regexp) int {
	if p, ok := r.(*pattern); ok {
		return p.size
	}
	return MaxPatternSize
}

// pattern implements the format regex: a string in the body must be a valid pattern. It is parsed, not compiled.
func (m *meter) pattern(text string) error {
	m.spend(min(len(text), MaxPatternBytes))
	_, err := patternSize(text)
	return err
}
