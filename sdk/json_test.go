//go:build !wasip1

package sdk

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"parley/internal/testkit/tier"
)

// failer is a test of any kind.
type failer interface {
	Helper()
	Errorf(format string, args ...any)
}

// sameAsUnmarshal decodes a body into each target by Message.JSON and, without a projection, by DecodeJSON.
func sameAsUnmarshal(t failer, body []byte, targets ...string) {
	t.Helper()
	for _, name := range targets {
		got, want := jsonTargets[name](), jsonTargets[name]()
		wantErr := DecodeJSON(body, want)
		var gotErr error
		f := Fake{Messages: []FakeMessage{{Body: body}}}
		f.Run(func(u *Unit) error {
			gotErr = u.Message(0).JSON(got)
			return nil
		})
		if !reflect.DeepEqual(got, want) || !sameError(gotErr, wantErr) {
			t.Errorf("%s, with the spec %s, of %.900q:\ngot  %#v, %v\nwant %#v, %v", name, JSONSpec(got), body, got, gotErr, want, wantErr)
		}
	}
}

// sameError compares all but the offset of a type error.
func sameError(got, want error) bool {
	var a, b *json.UnmarshalTypeError
	if errors.As(got, &a) && errors.As(want, &b) {
		a.Offset, b.Offset = 0, 0
	}
	return reflect.DeepEqual(got, want)
}

func everyTarget() []string { return slices.Sorted(maps.Keys(jsonTargets)) }

// jsonNames are names of members: those that most types have, and then what folds or unescapes to them, and others.
var (
	jsonNames    = []string{"action", "sender", "login", "id", "name", "owner", "items", "size", "repository", "labels"}
	jsonOddNames = []string{
		"Action", "ACTION", `\u0061ction`, "ſender", `\u017fENDER`, "ID", "NAME", `n\u0061me`, "full_name", "kelvins", "\u212aelvins", `\u212aELVIN\u017f`,
		"kelvinſ", "created_at", "-", "*", "{a b}", "se\\\"nder", "", "1", "300", "x", "\xff", `\ud800`, "other", "nobody",
	}
)

// jsonTexts are values without members.
var jsonTexts = []string{
	"null", "true", "false", "0", "-1", "12", "300", "1.5", "1e400", "-0", "123456789012345678901234567890", `""`, `"a"`, `"x"`, `"12"`, `"true"`,
	`"null"`, `"\"q\""`, `"YWJj"`, "\"\xff\xfe\"", `"\ud800"`, `"\ud83d\ude00"`, `"2026-03-08T07:00:00Z"`, "[]", "{}", "[null]", "{ }",
}

// jsonDocument draws a document, most of them well-formed.
func jsonDocument(t *rapid.T) []byte {
	names := rapid.OneOf(rapid.SampledFrom(jsonNames), rapid.SampledFrom(jsonNames), rapid.SampledFrom(jsonOddNames))
	space := rapid.SampledFrom([]string{"", "", "", " ", "\n\t"})
	var value func(depth int) string
	list := func(depth int, open, end string, item func() string) string {
		items := make([]string, rapid.IntRange(0, 5).Draw(t, "length"))
		for i := range items {
			items[i] = space.Draw(t, "space") + item() + space.Draw(t, "space")
		}
		return open + strings.Join(items, ",") + end
	}
	value = func(depth int) string {
		switch kind := rapid.IntRange(0, 9).Draw(t, "kind"); {
		case depth == 0 || kind < 3:
			return rapid.SampledFrom(jsonTexts).Draw(t, "text")
		case kind < 8:
			return list(depth, "{", "}", func() string {
				return `"` + names.Draw(t, "name") + `"` + space.Draw(t, "space") + ":" + space.Draw(t, "space") + value(depth-1)
			})
		}
		return list(depth, "[", "]", func() string { return value(depth - 1) })
	}
	doc := value(5)
	switch rapid.IntRange(0, 19).Draw(t, "damage") {
	case 0:
		return []byte(doc[:rapid.IntRange(0, len(doc)).Draw(t, "cut")])
	case 1:
		at := rapid.IntRange(0, len(doc)).Draw(t, "at")
		return []byte(doc[:at] + rapid.SampledFrom([]string{",", "}", "01", "\x00", "\"", "\\"}).Draw(t, "fault") + doc[at:])
	}
	return []byte(doc)
}

// TestJSONIsUnmarshal: Message.JSON does what json.Unmarshal does, whatever the body and the type.
func TestJSONIsUnmarshal(t *testing.T) {
	tier.NoRace(t)
	rapid.Check(t, func(t *rapid.T) {
		for range 8 {
			sameAsUnmarshal(t, jsonDocument(t), everyTarget()...)
		}
	})
}

// TestJSONOfEachValueInEachField covers what random documents rarely reach: a single member that fits, or nearly fits, its field.
func TestJSONOfEachValueInEachField(t *testing.T) {
	tier.NoRace(t)
	for _, text := range append([]string{`"a,}"`, `"\\"`, `"é"`, "[1,2]", `{"a":1}`, "1e2", "3.5e38", "127", "128", "-129", "255"}, jsonTexts...) {
		for _, name := range jsonNames {
			member := `"` + name + `":` + text
			for _, body := range []string{`{` + member + `}`, `{"sender":{` + member + `},"size":9}`, `{"size":9,` + member + `,"action":"z"}`} {
				sameAsUnmarshal(t, []byte(body), "scalars", "scalars, filled", "a quoted scalar", "a json.Number", "a text reader", "a reader inside",
					"embedded scalars", "one name twice")
			}
		}
	}
}

func TestScalarsAreFilledWithoutEncodingJSON(t *testing.T) {
	doc := []byte(`{"action":"é\n","id":-3,"size":null,"items":1.5,"labels":true,"sender":{"login":"b","owner":{"name":"c"}},"repository":{}}`)
	var got, want scalars
	if err := json.Unmarshal(doc, &want); err != nil {
		t.Fatal(err)
	}
	if ok := jsonPlanFor(&got).scalars.decode(doc, &got); !ok || got != want {
		t.Errorf("got %+v, %v; want %+v", got, ok, want)
	}
}

func TestJSONOfWebhooks(t *testing.T) {
	tier.Slow(t)
	files, err := filepath.Glob("../plugins/examples/github-triage/testdata/*.json")
	if err != nil || len(files) != 273 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, file := range files {
		body, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		sameAsUnmarshal(t, body, "three fields", "embedded", "conflicting", "recursive", "readers of its own", "collections", "any")
		sameAsUnmarshal(t, body[:len(body)/2], "three fields")
	}
}

// TestJSONOfDeepBodies: encoding/json reads 10,000 levels, wanted or not.
func TestJSONOfDeepBodies(t *testing.T) {
	for _, depth := range []int{9_998, 9_999, 10_000} {
		deep := strings.Repeat("[", depth) + strings.Repeat("]", depth)
		for _, name := range []string{"other", "sender"} {
			sameAsUnmarshal(t, []byte(`{"action":"a","`+name+`":`+deep+`}`), "three fields", "embedded", "any")
		}
	}
}

// TestJSONSpecs: a handler asks for little when it wants little, and for everything where it must.
func TestJSONSpecs(t *testing.T) {
	type wide struct{ A, B, C, D, E, F, G, H hookPlain }
	type wider struct{ A, B, C, D, E, F, G, H wide }
	type widest struct{ A, B, C, D, E, F, G, H [2]*wider }
	type tooWide struct{ A, B, C, D, E, F, G, H widest }
	for _, c := range []struct {
		v    any
		want string
	}{
		{new(hookPlain), "{action repository{full_name} sender{login}}"},
		{new(*[]map[string][3]*hookPlain), "{*{action repository{full_name} sender{login}}}"},
		{new(embeds), "{Action sender{Login id} Name kelvins}"},
		{new(folds), "{ACTION kelvinſ{Login id} Size}"},
		{new(tags), `{-{Login id} "*"{Login id} "{a b}"{Login id} id size Name}`},
		{new(struct{}), "{}"},
		{new(node), "{name sender items}"},
		{new(collections), "{items{Action sender{Login id} Name} labels{Login id} owner{*{Action sender{Login id} Name}} sender{*{Login id}} name{ID} size id{*{Login id}} repository action}"},
		{new(ownReaders), "{action sender repository name items owner{*{Login id}} created_at}"},
		{new(inlines), everything},
		{new(oddTag), everything},
		{new(promoted), everything},
		{new(listing), everything},
		{new(nested), everything},
		{new(endless), everything},
		{new(any), everything},
		{new(map[string]int), everything},
		{new(tooWide), everything}, // its spec would be longer than a host takes
		{nil, everything},
		{hookPlain{}, everything},
	} {
		if got := JSONSpec(c.v); got != c.want {
			t.Errorf("%T: got %s, want %s", c.v, got, c.want)
		}
	}
}

func FuzzJSON(f *testing.F) {
	for _, seed := range []string{
		`{"action":"a","repository":{"full_name":"b/c","id":1e400},"sender":{"login":"d"}}`, `[{"Name":{"id":1}},null,[{"ID":2}]]`, `{"\u017fize":"1","x":`,
		`{"action":"a\"b","id":-3,"size":null,"items":1.5,"labels":true,"sender":{"id":7,"owner":{"name":"c"}}}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) { sameAsUnmarshal(t, body, everyTarget()...) })
}
