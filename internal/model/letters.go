package model

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"parley/broker"
)

// unseen are the characters that are invisible or alter the text around them, so that two names could look the same: controls, direction marks,
// joiners, variation selectors, fillers, and all spaces but U+0020.
var unseen = []*unicode.RangeTable{
	unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp, unicode.Zs, unicode.Variation_Selector,
	unicode.Other_Default_Ignorable_Code_Point, unicode.Noncharacter_Code_Point,
	{R16: []unicode.Range16{{Lo: 0x2800, Hi: 0x2800, Stride: 1}}},
}

// checkLetters returns ErrName for a name that could be visually confused with another. what labels it in the error.
func checkLetters(what, name string) error {
	if name != strings.Trim(name, " ") {
		return broker.ErrName.With("the %s %q begins or ends with a space; leave it out", what, name)
	}
	if plain(name) {
		return nil
	}
	for _, r := range name {
		if r != ' ' && unicode.In(r, unseen...) {
			return broker.ErrName.With("the %s %s holds the character U+%04X, which does not show or alters how the rest looks; leave it out", what, escaped(name, r), r)
		}
	}
	if composed := norm.NFC.String(name); composed != name {
		return broker.ErrName.With("the %s %s is not in composed form (NFC), so it could pass for another: write %s, with %s", what, strconv.QuoteToASCII(name), composed, strconv.QuoteToASCII(composed))
	}
	return nil
}

// plain reports whether name contains only printable ASCII.
func plain(name string) bool {
	for i := range len(name) {
		if name[i] < ' ' || name[i] > '~' {
			return false
		}
	}
	return true
}

// escaped returns name quoted, with each r and each unprintable character written as an escape sequence.
func escaped(name string, r rune) string {
	quoted := strconv.Quote(name)
	return strings.ReplaceAll(quoted, string(r), strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
}

// checkPropertyName accepts any valid name that is not reserved for the system. Values may be binary, but people and filters must
// be able to type names.
func checkPropertyName(name string) error {
	switch {
	case name == "":
		return broker.ErrName.With("a property has no name")
	case !utf8.ValidString(name):
		return broker.ErrName.With("the property name %q is not UTF-8", name)
	case broker.SystemProperty(name):
		return broker.ErrReservedProperty.With("%q; names that begin with parley. or $ are not for senders: choose another, or leave it out of a copy", name)
	}
	return checkLetters("property name", name)
}
