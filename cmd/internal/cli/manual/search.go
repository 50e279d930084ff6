package manual

import (
	"cmp"
	_ "embed"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/kljensen/snowball/english"
)

// Sections are ranked by Okapi's best-match formula, with a bonus for a word in the heading, the page's title or its keywords. The manual is small enough to need no index.
const (
	saturation   = 1.2  // its k1
	lengthWeight = 0.75 // its b
	headingBonus = 1.5
	keywordBonus = 2.5
	titleBonus   = 1.5

	// A section of the guide comes first if it is about the whole query. Otherwise it only wins a near tie, because it mentions much in passing.
	guideTopicFactor = 3
	guideFactor      = 1.1

	wholeHeadingFactor = 1.5 // for any other heading that has the whole query
	definitionFactor   = 1.5 // for a section that defines the name that is the query
)

// keywords has a line for a page, with the words that users ask for it by. The manual itself uses one term for each thing.
//
//go:embed keywords.txt
var keywords string

func keywordsOf(page Page) string {
	_, rest, _ := strings.Cut("\n"+keywords, "\n"+string(page)+":")
	line, _, _ := strings.Cut(rest, "\n")
	return line
}

// Hit is the section of a page that matches a query best.
type Hit struct {
	Page    Page
	Heading string // "" for the text before the first one
	score   float64
}

type section struct {
	Hit
	keywords, title, heading, body []string // stems
	text                           string
}

// Search returns the pages that have a word of the query, the best first. If the query is a name, the pages that have it come first.
// Within that, the pages for users precede the internal ones.
func Search(query string) []Hit {
	query = strings.TrimSpace(query)
	terms := queryTerms(query, stemmer{})
	sections := slices.Concat(ranked(allSections()[false], terms, query), ranked(allSections()[true], terms, query))
	if len(terms) > 0 && slices.ContainsFunc(sections, func(s *section) bool { return s.isName(query) }) {
		sections = moveToFront(sections, func(s *section) bool { return hasName(s.text, query) })
	}
	ofTerm := sectionOfTerm(query)
	isOfTerm := func(s *section) bool { return s.Page == ofTerm.Page && s.Heading == ofTerm.Heading }
	var hits []Hit
	listed := map[Page]bool{}
	for _, s := range moveToFront(sections, isOfTerm) {
		if (s.score > 0 || isOfTerm(s)) && !listed[s.Page] {
			hits, listed[s.Page] = append(hits, s.Hit), true
		}
	}
	return hits
}

// allSections has the sections of the manual, by whether their page is internal.
var allSections = sync.OnceValue(func() map[bool][]*section {
	all, stems := map[bool][]*section{}, stemmer{}
	for _, page := range allPages() {
		if page != "README" { // the list of pages has every word, and no answer
			all[page.IsInternal()] = append(all[page.IsInternal()], sectionsOf(page, stems)...)
		}
	}
	return all
})

// ranked returns copies of sections, scored against each other and sorted.
func ranked(all []*section, terms []string, query string) (sections []*section) {
	for _, s := range all {
		sections = append(sections, new(*s))
	}
	usualLength := meanLength(sections)
	for _, term := range terms {
		addScores(sections, term, usualLength)
	}
	for _, s := range sections {
		s.score *= s.preference(terms)
		if s.defines(query) {
			s.score *= definitionFactor
		}
	}
	slices.SortStableFunc(sections, func(a, b *section) int { return cmp.Compare(b.score, a.score) })
	return sections
}

func moveToFront(sections []*section, isWanted func(*section) bool) []*section {
	var wanted, others []*section
	for _, s := range sections {
		if isWanted(s) {
			wanted = append(wanted, s)
		} else {
			others = append(others, s)
		}
	}
	return append(wanted, others...)
}

// significant are stop words in English, and terms here: a queue is off, delivery is exactly once.
var significant = []string{"off", "once", "down", "up", "out"}

// filler is what questions have besides stop words.
var filler = strings.Fields("get give goes happen happens keep let make need one others see something stay still sure tell use want way without would could")

func isNoise(word string) bool {
	return slices.Contains(filler, word) || english.IsStopWord(word) && !slices.Contains(significant, word)
}

func queryTerms(query string, stems stemmer) []string {
	meaningful := slices.DeleteFunc(words(query), isNoise)
	if len(meaningful) > 0 {
		query = strings.Join(meaningful, " ")
	}
	return slices.Compact(slices.Sorted(slices.Values(stems.of(query))))
}

func meanLength(sections []*section) float64 {
	total := 0
	for _, s := range sections {
		total += len(s.body)
	}
	return float64(total) / float64(len(sections))
}

func addScores(sections []*section, term string, usualLength float64) {
	var having float64
	for _, s := range sections {
		if slices.Contains(s.body, term) {
			having++
		}
	}
	all := float64(len(sections))
	rarity := math.Log(1 + (all-having+0.5)/(having+0.5))
	for _, s := range sections {
		s.score += rarity * s.weight(term, usualLength)
	}
}

// weight says how much the section is about term.
func (s *section) weight(term string, usualLength float64) float64 {
	var count float64
	for _, stem := range s.body {
		if stem == term {
			count++
		}
	}
	length := 1 - lengthWeight + lengthWeight*float64(len(s.body))/usualLength
	weight := count * (saturation + 1) / (count + saturation*length)
	if slices.Contains(s.heading, term) {
		weight += headingBonus
	}
	if slices.Contains(s.title, term) {
		weight += titleBonus
	}
	if slices.Contains(s.keywords, term) {
		weight += keywordBonus
	}
	return weight
}

func (s *section) preference(terms []string) float64 {
	hasAll := func(stems []string) bool {
		return !slices.ContainsFunc(terms, func(term string) bool { return !slices.Contains(stems, term) })
	}
	switch {
	case s.Page.isGuide() && hasAll(slices.Concat(s.keywords, s.title, s.heading)):
		return guideTopicFactor
	case s.Page.isGuide():
		return guideFactor
	case hasAll(s.heading):
		return wholeHeadingFactor
	}
	return 1
}

var linkTarget = regexp.MustCompile(`\]\([^)]*\)`)

func sectionsOf(page Page, stems stemmer) []*section {
	title, askedBy := stems.of(page.Title()), stems.of(keywordsOf(page))
	sections := []*section{{Hit: Hit{Page: page}, keywords: askedBy, title: title}}
	inCode := false
	for line := range strings.Lines(linkTarget.ReplaceAllString(page.Text(), "]")) {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
			continue
		}
		if !inCode && strings.HasPrefix(line, "##") {
			heading := strings.Trim(line, "# \r\n")
			sections = append(sections, &section{Hit: Hit{Page: page, Heading: heading}, keywords: askedBy, title: title, heading: stems.of(heading)})
		}
		last := sections[len(sections)-1]
		last.body, last.text = append(last.body, stems.of(line)...), last.text+line
	}
	return sections
}

// words keeps a name such as max_delivery whole.
func words(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' })
}

// stemmer remembers stems, since most words repeat.
type stemmer map[string]string

// of returns the stems of the words in text, and of the parts of each name such as max_delivery.
func (known stemmer) of(text string) (stems []string) {
	for _, word := range words(text) {
		if known[word] == "" {
			known[word] = english.Stem(word, false)
		}
		stems = append(stems, known[word])
		if strings.Contains(word, "_") {
			stems = append(stems, known.of(strings.ReplaceAll(word, "_", " "))...)
		}
	}
	return stems
}
