package filter_test

import (
	"strings"
	"testing"
	"time"

	"parley/internal/model/filter"
)

var noon = time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)

// order is a message with a property of each type. The texts of tests say what they expect of it first, and then of a message without any property.
func order() *filter.Message {
	m := &filter.Message{}
	for name, v := range map[string]filter.Value{
		"color": filter.String("red"), "name": filter.String("O'Hara"), "size": filter.String("9"), "empty": filter.String(""), "which": filter.String("Color"),
		"quantity": filter.Int(5), "price": filter.Float(2.5), "whole": filter.Float(5), "urgent": filter.Bool(true), "note": filter.Null(),
		"at": filter.Time(noon), "later": filter.Time(noon.Add(time.Hour)), "span": filter.Duration(90 * time.Minute), "raw": filter.Bytes([]byte("hi")),
		"order id": filter.Int(1), "a]b": filter.Int(2), `say "x"`: filter.Int(3), "sys.Label": filter.Int(4), "Größe": filter.Int(6), "big": filter.Int(9223372036854775807),
		"rate": filter.String("100%"), "path": filter.String("a_b"),
	} {
		m.Set(name, v)
	}
	for s, v := range map[filter.System]filter.Value{
		filter.ContentType: filter.String("application/json"), filter.CorrelationID: filter.String("c-1"), filter.Subject: filter.String("orders"),
		filter.MessageID: filter.String("m1"), filter.PartitionKey: filter.String("k"), filter.ReplyTo: filter.String("answers"),
		filter.ReplyToSessionID: filter.String("r"), filter.ScheduledEnqueueTimeUTC: filter.Time(noon), filter.SessionID: filter.String("s"),
		filter.TimeToLive: filter.Duration(time.Hour), filter.To: filter.String("shop"), filter.ViaPartitionKey: filter.String("v"),
		filter.EnqueuedTimeUTC: filter.Time(noon), filter.SequenceNumber: filter.Int(42), filter.EnqueuedSequenceNumber: filter.Int(41),
		filter.ExpiresAtUTC: filter.Time(noon.Add(time.Hour)), filter.DeliveryCount: filter.Int(0), filter.DeadLetterSource: filter.String("old"),
		filter.Size: filter.Int(120), filter.State: filter.String("Active"),
	} {
		m.SetSystem(s, v)
	}
	return m
}

var parameters = map[string]filter.Value{
	"least": filter.Int(3), "half": filter.Float(0.5), "color": filter.String("red"), "yes": filter.Bool(true),
	"start": filter.Time(noon.Add(-time.Hour)), "hour": filter.Duration(time.Hour), "none": filter.Null(),
}

// row is a filter with its verdict on the order and on the message without properties: T, F, U(nknown) or E(rror).
type row struct{ text, order, bare string }

// judge also holds that what a filter prints has the same verdicts.
func judge(t *testing.T, rows []row) {
	t.Helper()
	full, bare := order(), &filter.Message{}
	for _, r := range rows {
		f, err := filter.CompileSQL(r.text, parameters)
		if err != nil {
			t.Errorf("%s: %v", r.text, err)
			continue
		}
		if got := letter(t, f, full); got != r.order {
			t.Errorf("%s: the order gets %s, want %s\n%s", r.text, got, r.order, f.Explain(full))
		}
		if got := letter(t, f, bare); got != r.bare {
			t.Errorf("%s: a message without properties gets %s, want %s\n%s", r.text, got, r.bare, f.Explain(bare))
		}
		if got := letter(t, compile(t, f.String()), full); got != r.order {
			t.Errorf("%s is printed as %s, which gives the order %s, want %s", r.text, f, got, r.order)
		}
	}
}

// letter is the verdict of a filter, which its explanation must share.
func letter(t *testing.T, f *filter.Filter, m *filter.Message) string {
	t.Helper()
	v, err := f.Evaluate(m)
	why := f.Explain(m)[0]
	if why.Verdict != v || (why.Err == nil) != (err == nil) {
		t.Errorf("%s: judged %v, %v and explained as %v, %v", f, v, err, why.Verdict, why.Err)
	}
	if err == nil {
		return strings.ToUpper(v.String()[:1])
	}
	if failure, ok := err.(*filter.Failure); !ok || failure.Reason != filter.FilterException || failure.Description == "" || v != filter.Unknown {
		t.Errorf("%s: got %v with %#v, want unknown and a FilterException", f, v, err)
	}
	return "E"
}

func TestRU_8_conditions_and_their_precedence(t *testing.T) {
	judge(t, []row{
		{"1 = 1", "T", "T"},
		{"1 = 0", "F", "F"},
		{"color = 'red'", "T", "U"},
		{"color <> 'red'", "F", "U"},
		{"color != 'blue'", "T", "U"},
		{"quantity > 4", "T", "U"},
		{"quantity > 5", "F", "U"},
		{"quantity >= 5", "T", "U"},
		{"quantity >= 6", "F", "U"},
		{"quantity < 6", "T", "U"},
		{"quantity < 5", "F", "U"},
		{"quantity <= 5", "T", "U"},
		{"quantity <= 4", "F", "U"},
		{"4 < quantity", "T", "U"},
		{"color > 'rec'", "T", "U"},
		{"color < 'rec'", "F", "U"},
		{"color >= 'Red'", "T", "U"},
		{"NOT color = 'red'", "F", "U"},
		{"NOT NOT color = 'red'", "T", "U"},
		{"not (color = 'blue')", "T", "U"},
		{"color = 'red' and quantity = 5", "T", "U"},
		{"color = 'red' AND quantity = 6", "F", "U"},
		{"color = 'blue' OR quantity = 5", "T", "U"},
		{"1 = 1 OR 1 = 1 AND 1 = 0", "T", "T"},
		{"(1 = 1 OR 1 = 1) AND 1 = 0", "F", "F"},
		{"1 = 0 AND 1 = 0 OR 1 = 1", "T", "T"},
		{"1 = 0 AND (1 = 0 OR 1 = 1)", "F", "F"},
		{"NOT 1 = 0 AND 1 = 0", "F", "F"},
		{"NOT (1 = 0 AND 1 = 0)", "T", "T"},
		{"NOT 1 = 1 OR 1 = 1", "T", "T"},
		{"NOT (1 = 1 OR 1 = 1)", "F", "F"},
		{"((((color = 'red'))))", "T", "U"},
		{"((quantity)) = (5)", "T", "U"},
		{"color IN ('blue', 'red')", "T", "U"},
		{"color IN ('blue')", "F", "U"},
		{"color NOT IN ('blue', 'green')", "T", "U"},
		{"color NOT IN ('blue', 'red')", "F", "U"},
		{"quantity IN (1 + 1, 2 + 3)", "T", "U"},
		{"quantity + 1 IN (6)", "T", "U"},
		{"quantity IN ('5', 5.0)", "T", "U"},
		{"color LIKE 'r%'", "T", "U"},
		{"color NOT LIKE 'r%'", "F", "U"},
		{"note IS NULL", "T", "T"},
		{"color IS NULL", "F", "T"},
		{"color IS NOT NULL", "T", "F"},
		{"EXISTS(color)", "T", "F"},
		{"NOT EXISTS ( color )", "F", "T"},
		{"exists(color) AND color = 'red'", "T", "F"},
	})
}

func TestRU_9_expressions_calculate_as_in_C_sharp(t *testing.T) {
	judge(t, []row{
		{"7 / 2 = 3", "T", "T"},
		{"-7 / 2 = -3", "T", "T"},
		{"7 / 2.0 = 3.5", "T", "T"},
		{"7 % 4 = 3", "T", "T"},
		{"-7 % 4 = -3", "T", "T"},
		{"7.5 % 2 = 1.5", "T", "T"},
		{"1 + 2 * 3 = 7", "T", "T"},
		{"(1 + 2) * 3 = 9", "T", "T"},
		{"10 - 3 - 2 = 5", "T", "T"},
		{"10 - (3 - 2) = 9", "T", "T"},
		{"12 / 3 * 2 = 8", "T", "T"},
		{"12 / (3 * 2) = 2", "T", "T"},
		{"quantity * price = 12.5", "T", "U"},
		{"quantity+1=6", "T", "U"},
		{"quantity -1 = 4", "T", "U"},
		{"quantity = whole", "T", "U"},
		{"quantity / 0 = 1", "E", "U"},
		{"quantity % 0 = 1", "E", "U"},
		{"price / 0 > 1000000", "T", "U"},
		{"-quantity = -5", "T", "U"},
		{"+quantity = 5", "T", "U"},
		{"- -quantity = 5", "T", "U"},
		{"-price < -2", "T", "U"},
		{"-color = 'x'", "E", "U"},
		{"+urgent = 1", "E", "U"},
		{"big + 1 > 0", "E", "U"},
		{"-big - 2 < 0", "E", "U"},
		{"big * 2 > 0", "E", "U"},
		{"-9223372036854775808 < 0", "T", "T"},
		{"-9223372036854775808 / -1 > 0", "E", "E"},
		{"-9223372036854775808 % -1 = 0", "T", "T"},
		{"color + 'dish' = 'reddish'", "T", "U"},
		{"size + 1 = 10", "E", "U"},
		{"color - 'd' = 're'", "E", "U"},
		{"urgent + 1 = 2", "E", "U"},
		{"later - at = @hour", "T", "U"},
		{"later - at < span", "T", "U"},
		{"at + @hour = later", "T", "U"},
		{"@hour + at = later", "T", "U"},
		{"later - @hour = at", "T", "U"},
		{"span - @hour < @hour", "T", "U"},
		{"span + @hour > span", "T", "U"},
		{"-span < span", "T", "U"},
		{"at + at = later", "E", "U"},
		{"span * 2 > span", "E", "U"},
		{"at > @start", "T", "U"},
		{"quantity > @least", "T", "U"},
		{"price * @half = 1.25", "T", "U"},
		{"color = @color", "T", "U"},
		{"urgent = @yes", "T", "U"},
		{"color = @none", "U", "U"},
		{"property('color') = 'red'", "T", "U"},
		{"p('order id') = 1", "T", "U"},
		{"P(which) = 'red'", "T", "U"},
		{"p('col' + 'or') = 'red'", "T", "U"},
		{"p(quantity) = 1", "E", "U"},
		{"p('sys.Label') = 4", "T", "U"},
		{"p(which) IS NULL", "F", "T"},
		{"newid() = newid()", "F", "F"},
		{"newid() LIKE '________-____-4___-____-____________'", "T", "T"},
	})
}

func TestRU_10_names_of_properties(t *testing.T) {
	judge(t, []row{
		{"COLOR = 'red'", "T", "U"},
		{"user.Color = 'red'", "T", "U"},
		{"USER . color = 'red'", "T", "U"},
		{"[color] = 'red'", "T", "U"},
		{"[order id] = 1", "T", "U"},
		{"user.[Order ID] = 1", "T", "U"},
		{"[a]]b] = 2", "T", "U"},
		{`"order id" = 1`, "T", "U"},
		{`"say ""x""" = 3`, "T", "U"},
		{"[sys.label] = 4", "T", "U"},
		{"größe = 6", "T", "U"},
		{"GRÖSSE = 6", "U", "U"},
		{"Label = 'orders'", "U", "U"},
		{"sys.Label = 'orders'", "T", "U"},
		{"SYS.LABEL = 'orders'", "T", "U"},
		{"sys.[Label] = 'orders'", "T", "U"},
		{"p = 1", "U", "U"},
		{"sys = 1 OR user = 1", "U", "U"},
		{"[and] = 1", "U", "U"},
	})
}

func TestRU_11_constants_and_their_types(t *testing.T) {
	judge(t, []row{
		{"quantity = 5.0", "T", "U"},
		{"quantity = '5'", "E", "U"},
		{"quantity <> '5'", "E", "U"},
		{"size = 9", "E", "U"},
		{"size = '9'", "T", "U"},
		{"size > 8", "E", "U"},
		{"size > '10'", "T", "U"},
		{"price = 2.5E0", "T", "U"},
		{"price = 25E-1", "T", "U"},
		{"price = 0.25e+1", "T", "U"},
		{"1.5E3 = 1500", "T", "T"},
		{"9223372036854775807 = big", "T", "U"},
		{"urgent = TRUE", "T", "U"},
		{"urgent = false", "F", "U"},
		{"urgent <> FALSE", "T", "U"},
		{"urgent = 1", "E", "U"},
		{"urgent = 'true'", "E", "U"},
		{"urgent > FALSE", "E", "U"},
		{"name = 'O''Hara'", "T", "U"},
		{"empty = ''", "T", "U"},
		{"color = 'RED'", "F", "U"},
		{"color = NULL", "U", "U"},
		{"note = NULL", "U", "U"},
		{"NULL = NULL", "U", "U"},
		{"at = color", "E", "U"},
		{"at > '2026-01-01'", "E", "U"},
		{"raw = raw", "T", "U"},
		{"raw = 'hi'", "E", "U"},
		{"raw < raw", "E", "U"},
	})
}

func TestRU_12_LIKE(t *testing.T) {
	judge(t, []row{
		{"color LIKE 'red'", "T", "U"},
		{"color LIKE 're'", "F", "U"},
		{"color LIKE 'ed'", "F", "U"},
		{"color LIKE '%'", "T", "U"},
		{"empty LIKE '%'", "T", "U"},
		{"empty LIKE ''", "T", "U"},
		{"empty LIKE '_'", "F", "U"},
		{"color LIKE ''", "F", "U"},
		{"color LIKE '%e%'", "T", "U"},
		{"color LIKE '%d'", "T", "U"},
		{"color LIKE 'red%'", "T", "U"},
		{"color LIKE '___'", "T", "U"},
		{"color LIKE '__'", "F", "U"},
		{"color LIKE 'r_d'", "T", "U"},
		{"color LIKE '_%_%_'", "T", "U"},
		{"color LIKE '_%_%_%_'", "F", "U"},
		{"color LIKE 'R%'", "F", "U"},
		{"name LIKE 'O''%'", "T", "U"},
		{"'ö' LIKE '_'", "T", "T"},
		{`rate LIKE '%\%' ESCAPE '\'`, "T", "U"},
		{`color LIKE '%\%' ESCAPE '\'`, "F", "U"},
		{"path LIKE 'a!_b' ESCAPE '!'", "T", "U"},
		{"'axb' LIKE 'a!_b' ESCAPE '!'", "F", "F"},
		{"'a!b' LIKE 'a!!b' ESCAPE '!'", "T", "T"},
		{"color LIKE color", "T", "U"},
		{"'100%' LIKE rate", "T", "U"},
		{"color LIKE 'r%' ESCAPE empty", "E", "U"},
		{"color LIKE quantity", "E", "U"},
		{"quantity LIKE '5'", "E", "U"},
		{"color LIKE NULL", "U", "U"},
		{"color NOT LIKE NULL", "U", "U"},
	})
}

func TestRU_13_a_missing_property_is_unknown_and_a_missing_system_property_an_error(t *testing.T) {
	judge(t, []row{
		{"missing = 1", "U", "U"},
		{"missing = missing", "U", "U"},
		{"missing <> 1", "U", "U"},
		{"user.Label = 'orders'", "U", "U"},
		{"sys.Missing = 1", "E", "E"},
		{"sys.Missing <> 1", "E", "E"},
		{"NOT sys.Missing = 1", "E", "E"},
		{"sys.Missing IS NULL", "E", "E"},
		{"EXISTS(sys.Missing)", "E", "E"},
		{"sys.Missing LIKE '%'", "E", "E"},
		{"sys.Missing IN (1)", "E", "E"},
		{"1 IN (2, sys.Missing)", "E", "E"},
		{"1 + sys.Missing = 1", "E", "E"},
		{"-sys.Missing = 1", "E", "E"},
		{"color = 'red' AND sys.Missing = 1", "E", "E"},
		{"color = 'blue' OR sys.Missing = 1", "E", "E"},
		{"color = 'blue' AND sys.Missing = 1", "F", "E"},
		{"color = 'red' OR sys.Missing = 1", "T", "E"},
		{"p(sys.Missing) = 1", "E", "E"},
	})
}

func TestRU_14_three_valued_logic(t *testing.T) {
	judge(t, []row{
		{"missing = 1 AND 1 = 1", "U", "U"},
		{"missing = 1 AND 1 = 0", "F", "F"},
		{"1 = 0 AND missing = 1", "F", "F"},
		{"1 = 1 AND missing = 1", "U", "U"},
		{"missing = 1 AND missing = 1", "U", "U"},
		{"missing = 1 OR 1 = 1", "T", "T"},
		{"missing = 1 OR 1 = 0", "U", "U"},
		{"1 = 1 OR missing = 1", "T", "T"},
		{"1 = 0 OR missing = 1", "U", "U"},
		{"missing = 1 OR missing = 1", "U", "U"},
		{"NOT missing = 1", "U", "U"},
		{"NOT (missing = 1 AND 1 = 0)", "T", "T"},
		{"missing + 1 = 1", "U", "U"},
		{"1 - missing = 1", "U", "U"},
		{"-missing = 1", "U", "U"},
		{"+missing = 1", "U", "U"},
		{"note + 1 = 1", "U", "U"},
		{"note = 1", "U", "U"},
		{"note <> 1", "U", "U"},
		{"missing LIKE '%'", "U", "U"},
		{"missing NOT LIKE '%'", "U", "U"},
		{"color LIKE missing", "U", "U"},
		{"'a' LIKE 'a' ESCAPE missing", "U", "U"},
		{"missing IN (1, 2)", "U", "U"},
		{"missing NOT IN (1, 2)", "U", "U"},
		{"missing IN (1 / 0)", "U", "U"},
		{"missing IN (missing)", "U", "U"},
		{"quantity IN (missing, 5)", "T", "U"},
		{"quantity IN (missing, 6)", "U", "U"},
		{"quantity NOT IN (missing, 6)", "U", "U"},
		{"missing IS NULL", "T", "T"},
		{"missing IS NOT NULL", "F", "F"},
		{"note IS NOT NULL", "F", "F"},
		{"EXISTS(note)", "T", "F"},
		{"EXISTS(missing)", "F", "F"},
		{"color <> 'blue' OR color IS NULL", "T", "T"},
	})
}

func TestRU_15_system_properties(t *testing.T) {
	judge(t, []row{
		{"sys.ContentType = 'application/json'", "T", "U"},
		{"sys.correlationid LIKE 'c-%'", "T", "U"},
		{"sys.Label = 'orders'", "T", "U"},
		{"sys.Subject = 'orders'", "T", "U"},
		{"sys.MessageId = 'm1'", "T", "U"},
		{"sys.PartitionKey = 'k'", "T", "U"},
		{"sys.ReplyTo = 'answers'", "T", "U"},
		{"sys.ReplyToSessionId = 'r'", "T", "U"},
		{"sys.ScheduledEnqueueTimeUtc > @start", "T", "U"},
		{"sys.SessionId = 's'", "T", "U"},
		{"sys.TimeToLive = @hour", "T", "U"},
		{"sys.To IN ('shop', 'store')", "T", "U"},
		{"sys.EnqueuedTimeUtc > @start", "T", "U"},
		{"sys.SequenceNumber = 42", "T", "U"},
		{"sys.EnqueuedSequenceNumber = 41", "T", "U"},
		{"sys.ExpiresAtUtc - sys.EnqueuedTimeUtc = sys.TimeToLive", "T", "U"},
		{"sys.DeliveryCount = 0", "T", "U"},
		{"sys.DeadLetterSource = 'old'", "T", "U"},
		{"sys.Size > 100", "T", "U"},
		{"sys.State = 'Active'", "T", "U"},
		{"sys.ViaPartitionKey = 'v'", "T", "U"},
		{"sys.To IS NULL", "F", "T"},
		{"sys.To IS NOT NULL", "T", "F"},
		{"EXISTS(sys.To)", "T", "T"},
	})
}
