//go:build !wasip1

package sdk

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"time"
)

// The types that the tests decode into. Their names are those of the webhooks, and of jsonNames.

type hookPlain struct {
	Action     string `json:"action"`
	Repository struct {
		FullName string `json:"full_name"`
	} `json:"repository"`
	Sender struct {
		Login string `json:"login"`
	} `json:"sender"`
}

type owner struct {
	Login string
	ID    int8 `json:"id"`
}

type Base struct {
	Action string
	Sender *owner `json:"sender,omitempty"`
	Name   string
}

type rival struct {
	Name   int
	Action []string `json:"Action"`
	Kelvin float32  `json:"kelvins"`
}

type embeds struct {
	Base
	*rival  // a nil pointer to an unexported struct cannot be set
	Name    map[string]owner
	private int
}

type conflicts struct {
	Base
	Rival
	owner `json:"owner"`
}

type Rival struct {
	Name    owner  // takes Base.Name away, and is taken away by it
	Another string `json:"Action"` // wins over Base.Action
	*Again
}

type Again struct {
	*Again // embeds itself
	Size   uint8
}

type folds struct {
	Action  owner `json:"ACTION"`
	Action2 Base  `json:"action"`
	Kelvin  owner `json:"kelvinſ"`
	Size    json.Number
}

type tags struct {
	//lint:ignore SA5008 it is named -
	Dash    owner  `json:"-,"`
	Ignored string `json:"-"`
	Star    owner  `json:"*"`
	Braces  owner  `json:"{a b}"`
	Comma   int    `json:"id,string"`
	Flag    *bool  `json:"size,string"`
	Name    string `json:",string"`
}

type oddTag struct {
	//lint:ignore SA5008 it is odd on purpose
	Sender owner `json:"se\"nder"` // encoding/json takes the name of the field
}

type inlines struct {
	Name owner `json:"name,format:odd"`
	Size owner
}

type node struct {
	Name   string `json:"name"`
	Sender *node  `json:"sender"`
	Items  []node `json:"items"`
}

type (
	endless *endless // nothing can be decoded into it: encoding/json follows it for ever
	listing []listing
	nested  map[string]nested
)

// upper is a key and a value that reads its text itself.
type upper string

func (u *upper) UnmarshalText(text []byte) error {
	if strings.Contains(string(text), "x") {
		return errors.New("an x")
	}
	*u = upper(strings.ToUpper(string(text)))
	return nil
}

// verbatim keeps the bytes that it gets.
type verbatim struct {
	Name string
	got  string
}

func (v *verbatim) UnmarshalJSON(text []byte) error {
	v.got += string(text)
	if strings.Contains(v.got, "null,") {
		return errors.New("a null")
	}
	return nil
}

type ownReaders struct {
	Action     verbatim         `json:"action"`
	Sender     *verbatim        `json:"sender"`
	Repository json.RawMessage  `json:"repository"`
	Name       upper            `json:"name"`
	Items      []upper          `json:"items"`
	Owner      map[upper]*owner `json:"owner"`
	Time       time.Time        `json:"created_at"`
}

type promoted struct {
	verbatim // its method becomes one of promoted
	Action   string
}

type collections struct {
	Items  []Base               `json:"items"`
	Labels [2]owner             `json:"labels"`
	Owner  map[string]Base      `json:"owner"`
	Sender map[int8][]owner     `json:"sender"`
	Name   [][]struct{ ID int } `json:"name"`
	Size   []byte               `json:"size"`
	Odd    map[float64]owner    `json:"id"`
	Any    any                  `json:"repository"`
	Error  error                `json:"action"`
}

type label string

// scalars has every kind of field that is filled without encoding/json.
type scalars struct {
	Action  label   `json:"action,omitempty"`
	Shouted string  `json:"ACTION"`
	ID      int8    `json:"id"`
	Size    uint8   `json:"size"`
	Items   float32 `json:"items"`
	Labels  bool    `json:"labels"`
	Ignored string  `json:"-"`
	name    string
	Sender  struct {
		Login string  `json:"login"`
		ID    int64   `json:"id"`
		Size  float64 `json:"size"`
		Owner struct {
			Name string `json:"name"`
		} `json:"owner"`
	} `json:"sender"`
	Repository struct{} `json:"repository"`
}

// Each of these looks like a struct of scalars, but encoding/json has a rule of its own for it.
type (
	quotedScalar struct {
		ID int `json:"id,string"`
	}
	numberScalar struct {
		Name json.Number `json:"name"`
	}
	textScalar struct {
		Name upper `json:"name"`
	}
	readerInside struct {
		Sender verbatim `json:"sender"`
	}
	embeddedScalars struct {
		hookPlain
		Size int `json:"size"`
	}
)

// sameName has two fields named id, so that neither gets a value. It is made by reflection because vet rejects it.
var sameName = reflect.StructOf([]reflect.StructField{
	{Name: "A", Type: reflect.TypeFor[int](), Tag: `json:"id"`}, {Name: "B", Type: reflect.TypeFor[int](), Tag: `json:"id"`},
})

func number(n int) *int { return &n }

// jsonTargets make what a body is decoded into, some of it filled before.
var jsonTargets = map[string]func() any{
	"three fields":       func() any { return new(hookPlain) },
	"scalars":            func() any { return new(scalars) },
	"scalars, filled":    func() any { return &scalars{Action: "a", ID: 1, Size: 2, Items: 3, Labels: true, name: "b"} },
	"a quoted scalar":    func() any { return new(quotedScalar) },
	"a json.Number":      func() any { return new(numberScalar) },
	"a text reader":      func() any { return new(textScalar) },
	"a reader inside":    func() any { return new(readerInside) },
	"embedded scalars":   func() any { return new(embeddedScalars) },
	"one name twice":     func() any { return reflect.New(sameName).Interface() },
	"embedded":           func() any { return new(embeds) },
	"embedded, set":      func() any { return &embeds{rival: &rival{Name: 3}, Base: Base{Sender: &owner{ID: 7}}, private: 1} },
	"conflicting":        func() any { return new(conflicts) },
	"names that fold":    func() any { return new(folds) },
	"tags":               func() any { return new(tags) },
	"an odd tag":         func() any { return new(oddTag) },
	"an unknown option":  func() any { return new(inlines) },
	"recursive":          func() any { return new(node) },
	"recursive slice":    func() any { return new(listing) },
	"recursive map":      func() any { return new(nested) },
	"readers of its own": func() any { return new(ownReaders) },
	"a promoted reader":  func() any { return new(promoted) },
	"collections":        func() any { return new(collections) },
	"collections, filled": func() any {
		return &collections{
			Items: []Base{{Name: "a", Sender: &owner{Login: "b"}}, {Action: "c"}}[:1], Labels: [2]owner{{ID: 1}, {ID: 2}},
			Owner: map[string]Base{"name": {Name: "d"}}, Any: &owner{Login: "e"}, Error: errors.New("f"),
		}
	},
	"slice of structs":    func() any { return &[]owner{{"a", 1}, {"b", 2}, {"c", 3}} },
	"array of structs":    func() any { return new([1]owner) },
	"map of structs":      func() any { return &map[string]owner{"name": {"a", 1}} },
	"map by own keys":     func() any { return &map[upper]hookPlain{} },
	"map by number":       func() any { return &map[uint8]struct{ Name any }{} },
	"an empty struct":     func() any { return new(struct{}) },
	"a string":            func() any { return new(string) },
	"any":                 func() any { return new(any) },
	"any with a pointer":  func() any { v := any(new(owner)); return &v },
	"raw":                 func() any { return new(json.RawMessage) },
	"pointer to pointer":  func() any { p := new(owner); return &p },
	"a nil pointer":       func() any { return (*owner)(nil) },
	"nil":                 func() any { return nil },
	"no pointer":          func() any { return owner{} },
	"pointers to scalars": func() any { return &struct{ Size, ID *int }{ID: number(4)} },
}
