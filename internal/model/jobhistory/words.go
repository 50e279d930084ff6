package jobhistory

import (
	"maps"
	"math"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/text/wordmatch"
)

// Limits of a search for words.
const (
	MaxSearchedInput = 16 << 10
	maxWords         = 16
	maxSearchBytes   = 1000
)

// inputMark precedes the part of a text that jobs.keep_input can hide. history.sql knows it too.
const inputMark = "\x1f"

// Words must all occur in a job's text. They are in lower case.
type Words []wordmatch.Term

// ParseWords splits a search at its white space.
func ParseWords(text string) (Words, error) {
	var words Words
	for word := range strings.FieldsSeq(fold(text)) {
		words = append(words, wordmatch.Parse(word))
	}
	if len(words) > maxWords || len(text) > maxSearchBytes {
		return nil, broker.ErrInvalid.With("a search has at most %d words and %d bytes; keep the most distinctive ones", maxWords, maxSearchBytes)
	}
	return words, nil
}

// Match reports whether a job, read with its input, has all words, whole or not.
func (w Words) Match(job *broker.Job) bool {
	text := TextOf(job)
	return !slices.ContainsFunc(w, func(word wordmatch.Term) bool { return !strings.Contains(text, word.Text) })
}

// MatchWhole reports whether a job has all words as whole ones. If not, longer is a word that contains the first one that it lacks, or "".
// It reads all of the input, because a cut would turn cust-420 into cust-42.
func (w Words) MatchWhole(job *broker.Job) (isWhole bool, longer string) {
	text := textOf(job, math.MaxInt)
	for _, word := range w {
		if isWhole, longer := word.Find(text); !isWhole {
			return false, longer
		}
	}
	return true, ""
}

// TextOf returns what a search for words reads of a job, in either store.
func TextOf(job *broker.Job) string { return textOf(job, MaxSearchedInput) }

func textOf(job *broker.Job, inputBytes int) string {
	always := []string{job.ID, job.UID, job.TraceID, job.Reason, job.Error}
	for _, attempt := range job.Attempts {
		always = append(always, attempt.Text)
	}
	var input []string
	if m := job.Input; m != nil {
		if m.Type != broker.TypeDefault {
			input = append(input, m.Type)
		}
		for _, name := range slices.Sorted(maps.Keys(m.Properties)) {
			if !strings.HasPrefix(name, "parley.") {
				input = append(input, name+"="+m.Properties[name])
			}
		}
		body := m.Body[:min(len(m.Body), inputBytes)]
		input = slices.Concat(input, []string{m.CorrelationID, m.Subject, string(body)}, wordmatch.DecodedStrings(body))
	}
	return fold(strings.Join(always, " ")) + inputMark + fold(strings.Join(input, " "))
}

var separators = strings.NewReplacer("\x00", " ", inputMark, " ")

// fold returns text that PostgreSQL can store, in lower case.
func fold(text string) string {
	return separators.Replace(strings.ToLower(strings.ToValidUTF8(text, " ")))
}
