package manual

import (
	_ "embed"
	"regexp"
	"strings"
)

// terms has a line for a section, with the statements and terms of Service Broker and Service Bus whose job it describes.
//
//go:embed terms.txt
var terms string

// sectionOfTerm returns the section for the longest term in a query. A term of one word must be the whole query or keep its case, so that
// a question with "receive" is not taken for the statement.
func sectionOfTerm(query string) (best Hit) {
	longest := 0
	for line := range strings.Lines(terms) {
		place, list, _ := strings.Cut(strings.TrimSpace(line), ": ")
		for term := range strings.SplitSeq(list, ", ") {
			isPlainWord := !strings.Contains(term, " ") && term == strings.ToLower(term)
			isInQuery := strings.Contains(term, " ") && hasName(strings.ToLower(query), strings.ToLower(term)) || !isPlainWord && hasName(query, term)
			if len(term) > longest && (isInQuery || strings.EqualFold(query, term)) {
				page, heading, _ := strings.Cut(place, "#")
				best, longest = Hit{Page: Page(page), Heading: heading}, len(term)
			}
		}
	}
	return best
}

// hasName reports whether text has name, other than as a part of a longer word.
func hasName(text, name string) bool {
	for from := 0; name != ""; {
		at := strings.Index(text[from:], name)
		if at < 0 {
			break
		}
		start, end := from+at, from+at+len(name)
		if (start == 0 || !isNameByte(text[start-1])) && (end == len(text) || !isNameByte(text[end])) {
			return true
		}
		from = start + 1
	}
	return false
}

func isNameByte(b byte) bool {
	return b == '_' || '0' <= b && b <= '9' || 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z'
}

// nameSpans are where the manual writes names: in code font, in the first cell of a table, and as the function of a heading.
var nameSpans = regexp.MustCompile("(?m)`[^`\n]+`|^\\| [^|\n]+|^#+ \\w+\\(")

// isName reports whether a section uses the query as a name, and not only as ordinary words.
func (s *section) isName(query string) bool {
	return hasName(s.text, query) && hasName(strings.Join(nameSpans.FindAllString(s.text, -1), "\n"), query)
}

// defines reports whether a heading or a row of a table begins with the name.
func (s *section) defines(name string) bool {
	return strings.HasPrefix(s.Heading, name+"(") || strings.Contains(s.text, "\n| `"+name+"`") || strings.Contains(s.text, "\n| `"+name+" ")
}
