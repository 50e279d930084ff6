package filter_test

import (
	"errors"
	"strings"
	"testing"

	"parley/internal/model/filter"
)

func TestSyntaxErrorsNameThePlace(t *testing.T) {
	for _, tc := range []struct {
		text         string
		line, column int
		found, want  string
	}{
		{"", 1, 1, "the end", "a value"},
		{"   ", 1, 4, "the end", "a value"},
		{"color", 1, 6, "the end", "a comparison"},
		{"TRUE", 1, 5, "the end", "a comparison"},
		{"color =", 1, 8, "the end", "a value"},
		{"color = = 1", 1, 9, `"="`, "a value"},
		{"color = 'red' AND", 1, 18, "the end", "a value"},
		{"color = 'red' size = 9", 1, 15, `"size"`, "AND, OR or the end"},
		{"color AND size = 9", 1, 7, `"AND"`, "a comparison"},
		{"size = 9 AND color", 1, 19, "the end", "a comparison"},
		{"NOT color", 1, 10, "the end", "a comparison"},
		{"NOT (color)", 1, 12, "the end", "a comparison"},
		{"color = NOT 1", 1, 9, `"NOT"`, "written [NOT]"},
		{"color NOT = 1", 1, 11, `"="`, "IN or LIKE"},
		{"and = 1", 1, 1, `"and"`, "written [and]"},
		{"a = 1\n AND\tb\n = ö ö", 3, 6, `"ö"`, "AND, OR or the end"},
		{"(color = 'red'", 1, 15, "the end", `AND, OR or ")"`},
		{"(size + 1 = 9", 1, 14, "the end", `AND, OR or ")"`},
		{"(size + 1", 1, 10, "the end", `an operator or ")"`},
		{"color = 'red')", 1, 14, `")"`, "AND, OR or the end"},
		{"(a = 1) + 2 = 3", 1, 9, `"+"`, "nothing can be calculated with a condition"},
		{"2 + (a = 1) = 3", 1, 5, `"("`, "this is a condition"},
		{"-(a = 1) = 3", 1, 2, `"("`, "this is a condition"},
		{"a = (a = 1)", 1, 5, `"("`, "this is a condition"},
		{"(a = 1) = (b = 1)", 1, 9, `"="`, "AND, OR or the end"},
		{"a IN ()", 1, 7, `")"`, "a value"},
		{"a IN 5", 1, 6, `"5"`, "( and a list"},
		{"a IN (1 2)", 1, 9, `"2"`, "a comma or )"},
		{"a IN (b = 1)", 1, 9, `"="`, "a comma or )"},
		{"a IN ((b = 1))", 1, 7, `"("`, "this is a condition"},
		{"a IS 5", 1, 6, `"5"`, "NULL"},
		{"a + 1 IS NULL", 1, 10, `"NULL"`, "a property in front of IS"},
		{"EXISTS a", 1, 8, `"a"`, "( and a property"},
		{"EXISTS(5)", 1, 8, `"5"`, "the name of a property"},
		{"EXISTS(newid())", 1, 8, `"newid"`, "the name of a property"},
		{"a LIKE 5", 1, 8, `"5"`, "a string as pattern"},
		{"a LIKE 'x' ESCAPE 'ab'", 1, 8, `"'x'"`, "an escape of one character"},
		{"a LIKE 'x!' ESCAPE '!'", 1, 8, `"'x!'"`, "another character behind its last escape"},
		{"order.id = 1", 1, 1, `"order"`, "[order.id]"},
		{"sys. = 1", 1, 6, `"="`, "the name of a property"},
		{"upper(a) = 'A'", 1, 1, `"upper"`, "newid()"},
		{"newid(1) = 'A'", 1, 7, `"1"`, "newid takes nothing"},
		{"property(5) = 'A'", 1, 10, `"5"`, "a string with the name"},
		{"p('') = 'A'", 1, 3, `"''"`, "a string with the name"},
		{"[] = 1", 1, 1, `"["`, "the name of a property"},
		{"a = 'red", 1, 9, "the end", "' at the end of the string that begins at line 1, column 5"},
		{"[order = 1", 1, 11, "the end", "] at the end of the name"},
		{"a = 5.", 1, 7, "the end", "digits behind"},
		{"a = 5E", 1, 7, "the end", "the digits of an exponent"},
		{"a = 5x", 1, 6, `"x"`, "[2nd]"},
		{"a = 9223372036854775808", 1, 5, `"9223372036854775808"`, "at most 9223372036854775807"},
		{"a = 99999999999999999999", 1, 5, `"99999999999999999999"`, "at most 9223372036854775807"},
		{"a = 1E999", 1, 5, `"1E999"`, "a number of at most"},
		{"a = @", 1, 6, "the end", "the name of a parameter"},
		{"a = @most", 1, 5, `"@most"`, "one of the parameters @color, @half"},
		{"a = 1; b = 2", 1, 6, `";"`, "AND, OR or the end"},
		{"a-b", 1, 4, "the end", "a comparison"},
		{"a == 1", 1, 4, `"="`, "a value"},
		{"a & b", 1, 3, `"&"`, "a name, a constant or an operator"},
		{"_a = 1", 1, 1, `"_"`, "[order-id]"},
		{"a = '\xff'", 1, 6, `"byte 0xFF"`, "text in UTF-8"},
	} {
		_, err := filter.CompileSQL(tc.text, parameters)
		e := new(filter.SyntaxError)
		if !errors.As(err, &e) || e.Line != tc.line || e.Column != tc.column || e.Found != tc.found || !strings.Contains(e.Expected, tc.want) {
			t.Errorf("%q: got %v; want line %d, column %d: found %s, expected … %s …", tc.text, err, tc.line, tc.column, tc.found, tc.want)
		}
	}
}

func TestRU_6_limits_of_a_rule(t *testing.T) {
	sql := func(text string) error { _, err := filter.CompileSQL(text, nil); return err }
	action := func(text string) error { _, err := filter.CompileAction(text, nil); return err }
	long := func(n int) string { return "a = '" + strings.Repeat("ö", n-len("a = ''")) + "'" }
	for _, tc := range []struct {
		name    string
		err     error
		refused string
	}{
		{"a filter of 1,024 characters", sql(long(1024)), ""},
		{"a filter of 1,025 characters", sql(long(1025)), "the filter has 1025 characters, at most 1024"},
		{"an action of 1,024 characters", action("SET " + long(1020)), ""},
		{"an action of 1,025 characters", action("SET " + long(1021)), "the action has 1025 characters, at most 1024"},
		{"32 statements", action(strings.Repeat("REMOVE a;", 32)), ""},
		{"33 statements", action(strings.Repeat("REMOVE a;", 33)), "the action has 33 statements, at most 32"},
		{"a name of 50 characters", filter.CheckName(strings.Repeat("ö", 50)), ""},
		{"a name of 51 characters", filter.CheckName(strings.Repeat("ö", 51)), "has 51 characters, at most 50"},
	} {
		if (tc.err == nil) != (tc.refused == "") || tc.err != nil && (!strings.Contains(tc.err.Error(), tc.refused) || !errors.Is(tc.err, filter.ErrLimit)) {
			t.Errorf("%s: got %v, want %q", tc.name, tc.err, tc.refused)
		}
	}
	for _, name := range []string{"", "  ", "\xff"} {
		if filter.CheckName(name) == nil {
			t.Errorf("the name %q of a rule is accepted", name)
		}
	}
}

// TestHostileTextsTakeWorkInProportion counts allocations, which follow the steps of the parser, and lets nothing nest without a bound.
func TestHostileTextsTakeWorkInProportion(t *testing.T) {
	for _, piece := range []string{"(", "-", "NOT ", "a+", "a=1 OR ", "(a=1 AND ", "a IN(", "((a)+", "p(", "'", "[", "1", "(-", "a LIKE '%"} {
		work := func(n int) float64 {
			text := strings.Repeat(piece, n/len(piece))
			return testing.AllocsPerRun(5, func() {
				if _, err := filter.CompileSQL(text, nil); err == nil {
					t.Errorf("%.20q… is accepted", text)
				}
			})
		}
		if half, whole := work(filter.MaxText/2), work(filter.MaxText); whole > 2*half+30 {
			t.Errorf("%q repeated: %.0f allocations for 512 characters and %.0f for 1,024", piece, half, whole)
		}
	}
}
