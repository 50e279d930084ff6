package filter

import (
	"encoding/json"
	"strings"
	"testing"
)

// judgeBody returns the verdict of a condition on a body, or the text of its failure, and how often the body was loaded.
func judgeBody(t testing.TB, condition, body string) (result string, loads int) {
	t.Helper()
	f, err := CompileSQL(condition, nil)
	if err != nil {
		t.Fatalf("%s: %v", condition, err)
	}
	m := sample()
	m.SetBody(BodyPathsOf(Rule{Filter: f}), func() ([]byte, error) {
		loads++
		return []byte(body), nil
	})
	v, err := f.Evaluate(m)
	if explained := f.Explain(m)[0]; explained.Verdict != v || (explained.Err == nil) != (err == nil) {
		t.Errorf("%s is %v, %v, and its explanation says %v, %v", condition, v, err, explained.Verdict, explained.Err)
	}
	if err != nil {
		return err.Error(), loads
	}
	return v.String(), loads
}

func TestRulesReadABody(t *testing.T) {
	const body = `{"data": {"quantity": 1001, "price": 2.50, "id": 9007199254740993, "huge": 1e999, "paid": true, "note": null, "Name": "Zo\u00eb"},
		"items": [{"sku": "A-1"}, [7]], "order-id": "x", "_id": 1, "in": 2, "a.b": 3, "0": 4, "other": 1, "other": 2}`
	for condition, want := range map[string]string{
		"body.data.quantity > 1000":                              "true",
		"body.data.quantity / 2 = 500 AND body.data.price = 2.5": "true",
		"body.data.id = 9007199254740992":                        "false",
		"body.data.huge > 1E308":                                 "true",
		"body.data.paid = TRUE AND body.data.Name = 'Zoë'":       "true",
		"body.data.name = 'Zoë'":                                 "unknown",
		"body.data.note IS NULL AND EXISTS(body.data.note)":      "true",
		"body.items.0.sku LIKE 'A%' AND body.items.1.0 = 7":      "true",
		"body.items.2.sku = 'A'":                                 "unknown",
		"body.data.quantity.x = 1":                               "unknown",
		"EXISTS(body.items) AND body.data IS NOT NULL":           "true",
		"body.[order-id] = 'x' AND body.\"a.b\" = 3":             "true",
		"body._id + body.in + BODY.0-1 = 6":                      "true",
		"body IS NULL AND [body.in] IS NULL AND body.in = 2":     "true",
		"body.other.x = 1 OR body._id = 1":                       "the body has body.other twice",
		"body._id = 1 OR body.other = 1":                         "true",
		"body.items = 1":                                         "it is an array",
		"body.data.quantity = '1001'":                            "does not compare the integer 1001 with the string '1001'",
		"body.other = 1":                                         "the body has body.other twice",
	} {
		if got, loads := judgeBody(t, condition, body); !strings.Contains(got, want) || loads != 1 {
			t.Errorf("%s: got %s after %d loads, want %s", condition, got, loads, want)
		}
	}
}

func TestABodyMustBeJSONOnlyIfARuleGetsToIt(t *testing.T) {
	for _, body := range []string{"\xef\xbb\xbf{\"n\":1}\r\n", "\xff\xfe{\x00\"\x00n\x00\"\x00:\x001\x00}\x00", "{\"latin\":\"\xe9\",\"n\":1}"} {
		if got, _ := judgeBody(t, "body.n = 1", body); got != "true" {
			t.Errorf("%q: %s", body, got)
		}
	}
	for _, body := range []string{"", "n=1", `{"n":1`, `{"n":1,}`, `{"n":1} {"n":2}`, `{"n":1,"x":[}`, strings.Repeat("[", 1<<20)} {
		if got, _ := judgeBody(t, "body.n = 1", body); !strings.Contains(got, "the body is not JSON") {
			t.Errorf("%.20q: %s", body, got)
		}
		if got, loads := judgeBody(t, "b = 'blue' AND body.n = 1", body); got != "false" || loads != 0 {
			t.Errorf("%.20q behind a false condition: %s after %d loads", body, got, loads)
		}
	}
}

func TestMistakenPathsAreRejected(t *testing.T) {
	for condition, want := range map[string]string{
		"body.items[0] = 1": "body.items.0", "body.order-id = 1": "body.[order-id]", "body. = 1": "a key or an index", "body.a..b = 1": "a key or an index",
	} {
		if _, err := CompileSQL(condition, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", condition, err)
		}
	}
	for _, action := range []string{"SET body.a = 1", "REMOVE body.a"} {
		if _, err := CompileAction(action, nil); err == nil || !strings.Contains(err.Error(), "cannot change the body") {
			t.Errorf("%s: %v", action, err)
		}
	}
	if _, err := CompileSearch("a = 1 OR p(body.a) = 1", nil); err == nil || !strings.Contains(err.Error(), "body.PATH") {
		t.Errorf("a search: %v", err)
	}
}

// FuzzBody compares what a rule finds with what encoding/json decodes.
func FuzzBody(f *testing.F) {
	for _, body := range []string{`{"a":[1,{"b":"x"}]}`, `{"a":{"1":{"b":"y"}}}`, `{"\u0061":[0,{"b":"x"}]} `, `[]`, `{"a":[1,{"b":"x"}]`} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		got, _ := judgeBody(t, "body.a.1.b = 'x'", body)
		if strings.Contains(got, "twice") || strings.IndexAny(body, "\ufeff\ufffd") == 0 {
			return
		}
		if json.Valid([]byte(body)) == strings.Contains(got, "not JSON") {
			t.Fatalf("%q: %s", body, got)
		}
		var decoded any
		if json.Unmarshal([]byte(body), &decoded) != nil {
			return
		}
		for _, key := range []string{"a", "1", "b"} {
			object, _ := decoded.(map[string]any)
			array, _ := decoded.([]any)
			decoded = object[key]
			if key == "1" && len(array) > 1 {
				decoded = array[1]
			}
		}
		if (decoded == "x") != (got == "true") {
			t.Fatalf("%q: %s, and the value is %v", body, got, decoded)
		}
	})
}
