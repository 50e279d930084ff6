// Package manual reads and searches the manual that the binary embeds.
package manual

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"parley/docs"
)

// Page is the path of a page, without .md.
type Page string

// Name returns the page's name without its folder.
func (p Page) Name() string { return path.Base(string(p)) }

func (p Page) isGuide() bool { return path.Dir(string(p)) == "guide" }

// IsInternal reports whether the page has exact rules or the design, and is not written for users.
func (p Page) IsInternal() bool { return path.Dir(string(p)) == "internals" }

// hiddenText matches the HTML comments that hold a page's checks.
var hiddenText = regexp.MustCompile(`(?ms)^<!--.*?-->\n| <!--.*?-->`)

// Text returns the page as Markdown.
func (p Page) Text() string { return hiddenText.ReplaceAllString(p.source(), "") }

func (p Page) source() string {
	text, _ := docs.Pages.ReadFile(string(p) + ".md") // every Page names an embedded file
	return string(text)
}

// Title returns the page's first heading.
func (p Page) Title() string {
	title, _, _ := strings.Cut(p.source(), "\n")
	return strings.TrimLeft(title, "# ")
}

// allPages returns every page, the guide's first.
func allPages() (pages []Page) {
	for _, pattern := range []string{"guide/*.md", "*.md", "*/*.md"} {
		files, _ := fs.Glob(docs.Pages, pattern) // Glob fails only on a malformed pattern
		for _, file := range files {
			if page := Page(strings.TrimSuffix(file, ".md")); !slices.Contains(pages, page) {
				pages = append(pages, page)
			}
		}
	}
	return pages
}

// Index returns the pages for users, the guide's first.
func Index() []Page { return slices.DeleteFunc(allPages(), Page.IsInternal) }

// Find returns the page that name stands for: its name, its path, or a link to it.
// A page of the index takes its name from an internal one. A name that several of them have finds nothing.
func Find(name string) (Page, bool) {
	wanted, _, _ := strings.Cut(name, "#")
	wanted = strings.TrimPrefix(path.Join("/", strings.TrimSuffix(wanted, ".md")), "/") // drops a leading ../
	wanted = strings.TrimPrefix(wanted, "docs/")
	known := allPages()
	if strings.EqualFold(wanted, "guide") {
		return known[0], true
	}
	var named []Page
	for _, page := range known {
		if strings.EqualFold(string(page), wanted) {
			return page, true
		}
		if strings.EqualFold(page.Name(), wanted) {
			named = append(named, page)
		}
	}
	if len(named) > 1 {
		named = slices.DeleteFunc(named, Page.IsInternal)
	}
	if len(named) != 1 {
		return "", false
	}
	return named[0], true
}
