package api

import (
	"slices"
	"strings"

	"parley/internal/text/english"
)

const maxPartialExamples = 5

// PartialMatches are the jobs or dead letters that have a searched word only inside a longer one, as sal@example.com has al@example.com.
// Lists show them. Actions leave them alone, unless the word is written as *word*.
type PartialMatches struct {
	Count int64    `json:"count"`
	Words []string `json:"words,omitempty"` // up to 5 of the longer words; a BulkAction does not store them
}

// Add counts matches, and keeps a few of their words.
func (p *PartialMatches) Add(count int64, words ...string) {
	p.Count += count
	for _, word := range words {
		word = english.Truncate(word, 80)
		if len(p.Words) < maxPartialExamples && !slices.Contains(p.Words, word) {
			p.Words = append(p.Words, strings.Clone(word)) // or it would pin a whole body in memory
		}
	}
}

// Warning says what an action leaves and how to include it, or is "".
func (p PartialMatches) Warning() string {
	if p.Count == 0 {
		return ""
	}
	examples := ""
	if len(p.Words) > 0 {
		examples = " (" + strings.Join(p.Words, ", ") + ")"
	}
	return "the action leaves " + english.Plural(p.Count, "result") + " in which the search matches only a part of a word" + examples + "; *word* takes those too"
}
