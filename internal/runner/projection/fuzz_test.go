package projection

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

// FuzzAppend holds Append against a slow projection on top of encoding/json, its judgement of what is JSON included.
func FuzzAppend(f *testing.F) {
	for _, spec := range []string{"", "{}", "{a}", "{a{b} c}", "{*{a}}", "{a *{a b{*}}}", `{"\u0061" ſk}`} {
		for _, document := range []string{
			`{"a":{"b":1,"c":[2,{"b":3}]},"A":null,"x":{"a":true}}`, "[ {\"a\" : \"\xff\"} , -1.5e3]", `{"\u0061":"\ud800","SK":"\n"}`, `{"a":1,}`, "", "01", `{"a":{"b":`,
			strings.Repeat("[", 10_001), strings.Repeat(`{"a":`, 10_001), strings.Repeat("[", 9999) + "{[",
		} {
			f.Add(spec, []byte(document))
		}
	}
	f.Fuzz(func(t *testing.T, spec string, document []byte) {
		p, err := Parse(spec)
		if err != nil {
			return
		}
		given := bytes.Clone(document)
		got, err := p.Append(nil, document)
		if !bytes.Equal(given, document) {
			t.Fatal("the document was changed")
		}
		if syntax := (*json.SyntaxError)(nil); errors.As(json.Unmarshal(document, new(json.RawMessage)), &syntax) {
			deep := strings.HasSuffix(syntax.Error(), "exceeded max depth")
			may := bytes.Count(document, []byte("["))+bytes.Count(document, []byte("{")) > 10_000 // what opens a level too many may be wrong there besides
			if tooDeep := errors.Is(err, ErrTooDeep); err == nil || deep && !tooDeep || tooDeep && !may {
				t.Fatalf("got %s, %v, encoding/json has %v", got, err, syntax)
			}
			return
		}
		if want := slow(t, p.top, document); err != nil || string(got) != want {
			t.Fatalf("got %s, %v, want %s", got, err, want)
		}
		if again, err := p.Append(nil, got); err != nil || !bytes.Equal(again, got) || len(got) > len(document) {
			t.Fatalf("%s becomes %s, %v", got, again, err)
		}
	})
}

// FuzzOffset: what stands before the offset may still become JSON, and with the byte there it cannot any more.
func FuzzOffset(f *testing.F) {
	for _, document := range []string{"", " ", "{}", "{} x", `{"a":1,}`, `"\x"`, `"a`, "01", "tru", "trux", "\xff", "Ê", `"\u1xyz"`, `{"a":"` + "\n", strings.Repeat("[", 10001)} {
		f.Add([]byte(document))
	}
	f.Fuzz(func(t *testing.T, document []byte) {
		at := Offset(document)
		if at == len(document) {
			return
		}
		if json.Valid(document) {
			t.Fatalf("%q is wrong at %d", document, at)
		}
		if before, with := Offset(document[:at:at]), Offset(document[:at+1]); before != at || with != at {
			t.Fatalf("%q is wrong at %d, up to there at %d, and with that byte at %d", document, at, before, with)
		}
	})
}

// slow is the projection of a valid document, value by value.
func slow(t *testing.T, o *object, document []byte) string {
	document = bytes.Trim(document, " \t\r\n")
	if o == nil || document[0] != '{' && document[0] != '[' {
		return string(document)
	}
	d := json.NewDecoder(bytes.NewReader(document))
	token(t, d)
	var parts []string
	for d.More() {
		name, wanted := "", o
		if document[0] == '{' {
			start := d.InputOffset()
			said := token(t, d).(string)
			name = strings.TrimLeft(string(document[start:d.InputOffset()]), " \t\r\n,") + ":"
			m := o.rest
			for n, of := range o.members {
				if strings.EqualFold(n, said) {
					m = of
				}
			}
			if m == nil {
				wanted, name = nil, ""
			} else {
				wanted = m.value
			}
		}
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			t.Fatal(err)
		}
		if name != "" || document[0] == '[' {
			parts = append(parts, name+slow(t, wanted, value))
		}
	}
	return string(document[0]) + strings.Join(parts, ",") + string(document[len(document)-1])
}

func token(t *testing.T, d *json.Decoder) json.Token {
	tok, err := d.Token()
	if err != nil {
		t.Fatal(err)
	}
	return tok
}

// FuzzNames: a name takes another exactly when encoding/json takes the one for the other.
func FuzzNames(f *testing.F) {
	for _, pair := range [][2]string{{"a", "A"}, {"ſk", "SK"}, {"é", "É"}, {"a", "b"}, {"\xff", "\uFFFD"}, {"ß", "ẞ"}, {"ǅ", "ǆ"}} {
		f.Add(pair[0], pair[1])
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		same := bytes.Equal(appendFolded(nil, []byte(a)), appendFolded(nil, []byte(b)))
		if same != strings.EqualFold(a, b) {
			t.Errorf("%q and %q are one name: %v", a, b, same)
		}
	})
}
