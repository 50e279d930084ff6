package remote

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

// transferred returns the types of all arguments and results, also those of callbacks.
func transferred() (types []reflect.Type) {
	for field := range reflect.TypeFor[UseCases]().Fields() {
		for _, t := range slices.Concat(slices.Collect(field.Type.Ins())[1:], slices.Collect(field.Type.Outs())) {
			if t.Kind() == reflect.Func {
				types = slices.AppendSeq(types, t.Ins())
			} else {
				types = append(types, t)
			}
		}
	}
	return types
}

// filler makes random values, and reports the types that would not arrive whole.
type filler struct {
	*rand.Rand
	lossy map[string]bool
}

func (f filler) fill(v reflect.Value, depth int) {
	switch t := v.Type(); {
	case t.Kind() == reflect.Bool:
		v.SetBool(f.IntN(2) == 0)
	case v.CanInt():
		v.SetInt(int64(f.Uint64()))
	case v.CanUint():
		v.SetUint(f.Uint64())
	case v.CanFloat():
		v.SetFloat([]float64{0, 0.1, math.Inf(1)}[f.IntN(3)])
	case t.Kind() == reflect.String:
		v.SetString([]string{"", "<a>\n", "caf\xe9"}[f.IntN(3)])
	case isTime(t):
		v.Set(reflect.ValueOf([]time.Time{{}, time.Unix(1e9, 1), time.Unix(1e12, 0).UTC()}[f.IntN(3)]).Convert(t))
	case t.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				f.fill(value, depth)
			} else {
				f.lossy[t.String()+"."+field.Name] = true
			}
		}
	case t.Kind() == reflect.Interface && t != errorType && t != readerType && t.NumMethod() > 0, t.Kind() == reflect.Chan:
		f.lossy[t.String()] = true
	case depth > 4 || f.IntN(4) == 0:
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		f.fill(v.Elem(), depth+1)
	case t.Kind() == reflect.Slice:
		n := f.IntN(3)
		v.Set(reflect.MakeSlice(t, n, n))
		for i := range n {
			f.fill(v.Index(i), depth+1)
		}
	case t.Kind() == reflect.Map:
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		f.fill(key, depth+1)
		f.fill(value, depth+1)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(key, value)
	}
}

func roundTrip(t *testing.T, v reflect.Value) reflect.Value {
	t.Helper()
	sent, err := new(encoder).frame([]reflect.Value{v})
	if err != nil {
		t.Fatal(err)
	}
	received, err := parseFrame(sent.encode(), math.MaxInt)
	if err != nil {
		t.Fatal(err)
	}
	values, err := (&decoder{budget: math.MaxInt, isStrict: true}).values(&received, []reflect.Type{v.Type()})
	if err != nil {
		t.Fatalf("%v: %v", v.Type(), err)
	}
	return values[0]
}

func TestEveryArgumentAndResultArrivesWhole(t *testing.T) {
	f := filler{rand.New(rand.NewPCG(1, 2)), map[string]bool{}}
	for _, typ := range transferred() {
		for range 20 {
			v := reflect.New(typ).Elem()
			f.fill(v, 0)
			if got := roundTrip(t, v); !reflect.DeepEqual(got.Interface(), v.Interface()) {
				t.Fatalf("%v:\ngot  %#v\nwant %#v", typ, got, v)
			}
		}
	}
	for name := range f.lossy {
		t.Errorf("%s is not transferred: export it, or give the use case plain data", name)
	}
}

func TestAnErrorKeepsItsMessageAndIdentity(t *testing.T) {
	for _, err := range []error{
		fmt.Errorf("2 of 3 were sent: %w", broker.ErrUnknownEntity.With("no queue").WithHint("; pass --force")),
		fmt.Errorf("halfway: %w", api.ErrInterrupted),
		errors.New("plain"),
	} {
		got := roundTrip(t, reflect.ValueOf(&err).Elem()).Interface().(error)
		if convert.Error(got) != convert.Error(err) || got.Error() != err.Error() || errors.Is(got, broker.ErrUnknownEntity) != errors.Is(err, broker.ErrUnknownEntity) {
			t.Errorf("got %+v, want %+v", convert.Error(got), convert.Error(err))
		}
	}
}

func decodeRequest(name, body string) error {
	all := new(UseCases).Handlers()
	handler := all[slices.IndexFunc(all, func(h Handler) bool { return h.Name == name })]
	return (&Request{Handler: handler}).Decode([]byte(body), 1<<20)
}

func TestAHostRejectsWhatItCannotTakeWhole(t *testing.T) {
	for body, want := range map[string]string{
		`{"values":[{"Future":true}]}`:                                            `does not know its option "Future"`,
		`{"values":[{"Queues":[` + strings.Repeat("{},", 300_000) + `{}]}]}`:      "too large",
		`{"values":[{"Origin":{"Source":"` + strings.Repeat("x", 1<<20) + `"}}]}`: "too large",
		`{"values":[{"Queues":7}]}`:                                               "malformed",
		`{"values":[]}`:                                                           "malformed",
	} {
		if err := decodeRequest("PlanApply", body); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %v, want %q", body, err, want)
		}
	}
	if err := decodeRequest("StartJob", `{"values":["q",{"Body":[0,2]},[{"Body":[0,2]}]],"bytes":2}`+"\nab"); err == nil {
		t.Error("a request has used its bytes twice")
	}
}

func FuzzRequest(f *testing.F) {
	operations, random := new(UseCases).Handlers(), filler{rand.New(rand.NewPCG(3, 4)), map[string]bool{}}
	for i, o := range operations {
		arguments := pointees(o.newInvocation().arguments)
		for _, argument := range arguments {
			random.fill(argument, 3)
		}
		seed, _ := new(encoder).frame(arguments)
		f.Add(uint(i), seed.encode())
	}
	f.Fuzz(func(t *testing.T, i uint, body []byte) {
		if err := decodeRequest(operations[i%uint(len(operations))].Name, string(bytes.Clone(body))); err != nil && !errors.Is(err, broker.ErrInvalid) {
			t.Error(err)
		}
	})
}
