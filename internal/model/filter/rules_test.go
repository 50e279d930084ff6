package filter_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"parley/internal/model/filter"
)

func compile(t testing.TB, text string) *filter.Filter {
	t.Helper()
	f, err := filter.CompileSQL(text, parameters)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return f
}

func action(t testing.TB, text string) *filter.Action {
	t.Helper()
	a, err := filter.CompileAction(text, parameters)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return a
}

func TestRU_2_filters_that_let_everything_or_nothing_pass(t *testing.T) {
	nothing, err := filter.CompileSQL("1 = 0", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range []*filter.Message{order(), {}} {
		if got := letter(t, filter.Everything(), m) + letter(t, nothing, m); got != "TF" {
			t.Errorf("got %s, want TF", got)
		}
	}
}

func TestRU_7_correlation_filters(t *testing.T) {
	type properties = map[string]filter.Value
	for _, tc := range []struct {
		name   string
		wanted filter.Correlation
		want   string
	}{
		{"the correlation id", filter.Correlation{CorrelationID: "c-1"}, "TF"},
		{"another correlation id", filter.Correlation{CorrelationID: "c-2"}, "FF"},
		{"another case", filter.Correlation{CorrelationID: "C-1"}, "FF"},
		{"all system properties", filter.Correlation{
			ContentType: "application/json", CorrelationID: "c-1", Subject: "orders", MessageID: "m1", ReplyTo: "answers", ReplyToSessionID: "r", SessionID: "s", To: "shop",
		}, "TF"},
		{"one of two", filter.Correlation{CorrelationID: "c-1", To: "bank"}, "FF"},
		{"a property of the sender", filter.Correlation{Properties: properties{"Color": filter.String("red")}}, "TF"},
		{"a number", filter.Correlation{Properties: properties{"quantity": filter.Int(5)}}, "TF"},
		{"a string that looks like the number", filter.Correlation{Properties: properties{"quantity": filter.String("5")}}, "EF"},
		{"a number of another type", filter.Correlation{Properties: properties{"quantity": filter.Float(5)}}, "EF"},
		{"one of the sender's is missing", filter.Correlation{To: "shop", Properties: properties{"missing": filter.Int(5)}}, "FF"},
	} {
		f, err := filter.CompileCorrelation(tc.wanted)
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		if got := letter(t, f, order()) + letter(t, f, &filter.Message{}); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
	}
	for _, bad := range []filter.Correlation{{}, {Properties: properties{"a": filter.Null()}}, {Properties: properties{"": filter.Int(1)}}} {
		if f, err := filter.CompileCorrelation(bad); err == nil {
			t.Errorf("%+v is accepted as %s", bad, f)
		}
	}
}

// TestRU_16_actions_set_and_remove also holds that nothing changes the message itself.
func TestRU_16_actions_set_and_remove(t *testing.T) {
	for _, tc := range []struct{ action, check string }{
		{"SET fresh = 1", "fresh = 1"},
		{"SET color = 'blue'", "color = 'blue'"},
		{"SET user.Color = 'blue'", "color = 'blue'"},
		{"SET quantity = quantity + 1; SET quantity = quantity * 2", "quantity = 12"},
		{"SET a = 1 SET b = a + 1, SET c = b + 1;", "a = 1 AND b = 2 AND c = 3"},
		{"REMOVE color", "NOT EXISTS(color) AND quantity = 5"},
		{"REMOVE COLOR", "NOT EXISTS(color)"},
		{"REMOVE missing", "color = 'red'"},
		{"SET color = missing", "NOT EXISTS(color)"},
		{"SET fresh = missing", "NOT EXISTS(fresh)"},
		{"SET color = NULL", "EXISTS(color) AND color IS NULL"},
		{"SET note = 5", "note = 5"},
		{"SET quantity = '7'", "quantity = 7"},
		{"SET quantity = 7.0", "quantity / 2 = 3"},
		{"SET quantity = 7.5", "quantity = 7.5"},
		{"SET quantity = 'many'", "quantity = 'many'"},
		{"SET price = 3", "price / 2 = 1.5"},
		{"SET size = 10", "size = '10'"},
		{"SET size = 1.5", "size = '1.5'"},
		{"SET size = TRUE", "size = 'true'"},
		{"SET urgent = 'False'", "urgent = FALSE"},
		{"SET at = '2026-12-24T13:00:00Z'", "at = later"},
		{"SET size = at", "size = '2026-12-24T12:00:00Z'"},
		{"SET span = '1h'", "span = @hour"},
		{"SET size = span", "size = '1h30m0s'"},
		{"SET was = raw; SET raw = 'ho'", "raw <> was"},
		{"SET [order id] = 2; SET p('a]b') = 3", "[order id] = 2 AND [a]]b] = 3"},
		{"SET sys.Label = color + '-' + sys.Label", "sys.Label = 'red-orders'"},
		{"SET sys.SessionId = 5", "sys.SessionId = '5'"},
		{"SET sys.TimeToLive = '1m'", "sys.TimeToLive < @hour"},
		{"SET sys.To = missing", "sys.To IS NULL"},
		{"REMOVE sys.To", "sys.To IS NULL"},
	} {
		m, untouched := order(), maps.Collect(order().All())
		changed, err := action(t, tc.action).Apply(m)
		if err != nil {
			t.Errorf("%s: %v", tc.action, err)
			continue
		}
		f := compile(t, tc.check)
		if letter(t, f, changed) != "T" {
			t.Errorf("%s: it does not hold that %s", tc.action, f.Explain(changed))
		}
		if !maps.Equal(maps.Collect(m.All()), untouched) || m.System(filter.Subject) != filter.String("orders") || m.System(filter.To) != filter.String("shop") {
			t.Errorf("%s: the message itself was changed", tc.action)
		}
	}
}

// Covers RU-17.
func TestRU_16_an_action_that_fails_changes_nothing(t *testing.T) {
	for text, why := range map[string]string{
		"SET a = 1; SET sys.Missing = 1":                 "no such system property",
		"SET a = 1; REMOVE sys.Missing":                  "no such system property",
		"SET a = sys.Missing":                            "no such system property",
		"SET a = 1; SET sys.SequenceNumber = 1":          "the broker sets it",
		"REMOVE sys.EnqueuedTimeUtc":                     "the broker sets it",
		"SET a = 1; SET sys.TimeToLive = 'x'":            "it is a duration and cannot become the string 'x'",
		strings.Repeat("SET color = color + color;", 32): "a property has at most 32768",
		"SET a = quantity / 0":                           "division by zero",
	} {
		m, before := order(), maps.Collect(order().All())
		changed, err := action(t, text).Apply(m)
		f, ok := err.(*filter.Failure)
		if changed != nil || !ok || f.Reason != "RuleActionException" || !strings.Contains(f.Description, why) {
			t.Errorf("%s: got %v, %v; want a RuleActionException because %s", text, changed, err, why)
		}
		if !maps.Equal(maps.Collect(m.All()), before) {
			t.Errorf("%s: the message itself was changed", text)
		}
	}
	for _, text := range []string{
		"", "SET", "SET a", "SET a 1", "SET a = ", "SET a = b = c", "SET 5 = 1",
		"SET p(a) = 1", "REMOVE", "REMOVE a b", "DROP a", "SET a = 1;; SET b = 1", "SET a = (b = 1)",
	} {
		if a, err := filter.CompileAction(text, nil); err == nil {
			t.Errorf("%q is accepted as %s", text, a)
		}
	}
}

// told is what Route does, in words: the rules with a copy of their own, "shared" for the others', and the reasons of those that failed.
func told(rules []filter.Rule, m *filter.Message) string {
	copies, refused := filter.Route(rules, m)
	var words []string
	for _, c := range copies {
		switch {
		case c.Rule != "":
			words = append(words, c.Rule+"="+c.Message.Get("RuleName").String())
		case c.Message == m:
			words = append(words, "shared")
		}
	}
	for _, r := range refused {
		words = append(words, r.Rule+":"+r.Failure.Reason)
	}
	return strings.Join(words, " ")
}

func TestRU_3_rules_without_an_action_share_one_copy(t *testing.T) {
	red, blue, mark := compile(t, "color = 'red'"), compile(t, "color = 'blue'"), action(t, "SET marked = TRUE")
	rules := []filter.Rule{
		{"a", red, nil},
		{"b", red, mark},
		{"c", filter.Everything(), nil},
		{"d", blue, mark},
		{"e", red, nil},
		{"f", filter.Everything(), mark},
	}
	m := order()
	if got, want := told(rules, m), "shared b='b' f='f'"; got != want {
		t.Errorf("five of six rules match, two of them with an action: got %s, want %s", got, want)
	}
	if m.Get("marked").Kind() != filter.KindMissing || m.Get("RuleName").Kind() != filter.KindMissing {
		t.Error("an action reached the message itself (RU-4)")
	}
	if got := told(rules[3:4], m) + told(nil, m); got != "" {
		t.Errorf("no rule matches, or there is none: got %s", got)
	}
}

func TestRU_18_a_rule_that_fails_takes_nothing_from_the_others(t *testing.T) {
	red := compile(t, "color = 'red'")
	rules := []filter.Rule{
		{"match", red, nil},
		{"bad filter", compile(t, "quantity > 'x'"), nil},
		{"bad action", red, action(t, "SET sys.Size = 1")},
		{"marked", red, action(t, "SET marked = TRUE")},
	}
	const want = "shared marked='marked' bad filter:FilterException bad action:RuleActionException"
	if got := told(rules, order()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// TestLongAndStrangeValuesAreShownSafely, in the descriptions of dead letters too.
func TestLongAndStrangeValuesAreShownSafely(t *testing.T) {
	for value, want := range map[string]string{
		"it's":                    `the string 'it''s' `,
		"\x1b[31mred\n":           `the string "\x1b[31mred\n" `,
		strings.Repeat("ö", 1000): "the string '" + strings.Repeat("ö", 60) + "'… ",
	} {
		m := &filter.Message{}
		m.Set("color", filter.String(value))
		if _, err := compile(t, "color > 5").Evaluate(m); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want it to contain %s", err, want)
		}
	}
}

func TestNamesThatDifferInCaseOnly(t *testing.T) {
	m := &filter.Message{}
	for i, name := range []string{"color", "COLOR", "other", "Color"} {
		m.Set(name, filter.Int(int64(i)))
	}
	for name, want := range map[string]int64{"color": 0, "COLOR": 1, "Color": 3, "cOLOR": 1} {
		if got := m.Get(name); got != filter.Int(want) {
			t.Errorf("%s is %v, want %d: the very name, or else the first", name, got, want)
		}
	}
	changed, err := action(t, "REMOVE color").Apply(m)
	if err != nil || len(maps.Collect(changed.All())) != 1 {
		t.Errorf("REMOVE color leaves %v, %v; want other alone", maps.Collect(changed.All()), err)
	}
	m.Set("COLOR", filter.Value{})
	if got := maps.Collect(m.All()); len(got) != 3 || m.Get("cOLOR") != filter.Int(3) {
		t.Errorf("a value that is missing removes COLOR alone: got %v", got)
	}
}

func TestValuesComeBackAsTheyWere(t *testing.T) {
	for _, want := range []any{"it's", int64(-5), 2.5, true, false, noon, 90 * time.Minute, nil} {
		v := filter.Null()
		switch x := want.(type) {
		case string:
			v = filter.String(x)
		case int64:
			v = filter.Int(x)
		case float64:
			v = filter.Float(x)
		case bool:
			v = filter.Bool(x)
		case time.Time:
			v = filter.Time(x.In(time.FixedZone("x", 3600)))
		case time.Duration:
			v = filter.Duration(x)
		}
		if got := v.Any(); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	if got, ok := filter.Bytes([]byte("\x00\xff")).Any().([]byte); !ok || string(got) != "\x00\xff" {
		t.Errorf("got %v, want the bytes 00 FF", got)
	}
}
