package view

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"parley/internal/text/english"
	"parley/internal/text/usertext"
	"parley/internal/text/wordmatch"
)

// Limits of the body viewer. The download has none.
const (
	maxShownBytes       = 256 << 10
	maxHexBytes         = 32 << 10
	maxHighlightedBytes = 64 << 10
	maxNesting          = 40 // indenting deeper documents would multiply their size
)

// Body is a body in one of the formats that fit it.
type Body struct {
	Format    string
	Formats   []string
	Tokens    []token
	Size      int
	Truncated bool
}

// token is a run of text with the CSS class that colours it.
type token struct{ Class, Text string }

// NewBody shows body in the wanted format, or else in the best that fits.
func NewBody(body []byte, wanted string) Body {
	view := Body{Size: len(body)}
	texts := map[string]string{}
	offer := func(format, text string, fits bool) {
		if fits {
			view.Formats, texts[format] = append(view.Formats, format), text
		}
	}
	text, isText := asText(body)
	if isText && len(text) <= maxShownBytes {
		indented, ok := IndentJSON(text)
		offer("json", indented, ok)
		indented, ok = indentXML(text)
		offer("xml", indented, ok)
	}
	offer("text", text, isText)
	offer("hex", "", true)
	if _, fits := texts[wanted]; !fits {
		wanted = view.Formats[0]
	}
	view.Format, text = wanted, texts[wanted]
	switch {
	case wanted == "hex":
		view.Tokens, view.Truncated = []token{{Text: hex.Dump(body[:min(len(body), maxHexBytes)])}}, len(body) > maxHexBytes
	case wanted == "text" || len(text) > maxHighlightedBytes:
		view.Tokens, view.Truncated = []token{{Text: english.Truncate(text, maxShownBytes)}}, len(text) > maxShownBytes
	case wanted == "json":
		view.Tokens = highlight(text, jsonSyntax)
	default:
		view.Tokens = highlight(text, xmlSyntax)
	}
	return view
}

// asText decodes UTF-8, or UTF-16 with a byte order mark, which Service Broker uses for XML.
func asText(body []byte) (string, bool) {
	if text, hasMark := wordmatch.DecodeUTF16(body); hasMark && len(body)%2 == 0 {
		return text, true
	}
	return string(body), utf8.Valid(body) && !bytes.ContainsRune(body, 0)
}

// IndentJSON changes only whitespace, so numbers keep all their digits and members their order.
func IndentJSON(text string) (string, bool) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	for depth := 0; ; {
		t, err := decoder.Token()
		if err != nil {
			break
		}
		switch t {
		case json.Delim('{'), json.Delim('['):
			depth++
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
		if depth > maxNesting {
			return "", false
		}
	}
	var out bytes.Buffer
	err := json.Indent(&out, []byte(strings.TrimSpace(text)), "", "  ")
	return out.String(), err == nil
}

// indentXML puts elements on lines of their own. It copies the source of each token, so entities and prefixes stay as they are.
func indentXML(text string) (string, bool) {
	text = strings.TrimSpace(usertext.TrimMark(text))
	decoder := xml.NewDecoder(strings.NewReader(text))
	decoder.CharsetReader = func(_ string, decoded io.Reader) (io.Reader, error) { return decoded, nil }
	var out strings.Builder
	depth, inLeaf := 0, false
	for start := int64(0); strings.HasPrefix(text, "<") && depth <= maxNesting; start = decoder.InputOffset() {
		t, err := decoder.Token()
		if err != nil {
			return strings.TrimPrefix(out.String(), "\n"), err == io.EOF
		}
		source, indent := text[start:decoder.InputOffset()], "\n"+strings.Repeat("  ", depth)
		switch t.(type) {
		case xml.StartElement:
			depth, inLeaf = depth+1, true
		case xml.EndElement:
			if indent = strings.TrimSuffix(indent, "  "); inLeaf {
				indent = ""
			}
			depth, inLeaf = depth-1, false
		case xml.CharData:
			if strings.TrimSpace(source) == "" {
				continue
			}
			indent = ""
		}
		out.WriteString(indent + source)
	}
	return "", false
}

// The names of the groups are token classes.
var (
	jsonSyntax = regexp.MustCompile(`(?P<key>"(?:[^"\\]|\\.)*":)|(?P<string>"(?:[^"\\]|\\.)*")|(?P<literal>[-\w.+]+)`)
	xmlSyntax  = regexp.MustCompile(`(?P<key><[^<>]*>)`)
)

func highlight(text string, syntax *regexp.Regexp) []token {
	var tokens []token
	end := 0
	for _, match := range syntax.FindAllStringSubmatchIndex(text, -1) {
		group := 1
		for match[2*group] < 0 {
			group++
		}
		tokens = append(tokens, token{Text: text[end:match[0]]}, token{"token-" + syntax.SubexpNames()[group], text[match[0]:match[1]]})
		end = match[1]
	}
	return append(tokens, token{Text: text[end:]})
}
