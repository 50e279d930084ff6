package filter

import "testing"

func TestAStrictComparisonFailsOnlyIfNoOtherPartDecides(t *testing.T) {
	var m Message
	m.Set("a", String("x"))
	m.Set("c", String("1"))
	m.CompareStrictly()
	for condition, want := range map[string]Verdict{
		"a = b OR c = '1'":        True,
		"c = 1 OR c = '1'":        True,
		"a IN (b, 'x')":           True,
		"c IN (1, '1')":           True,
		"NOT (a = b AND c = '2')": True,
		"a = b AND c = '2'":       False,
		"a = b OR c = '2'":        Unknown,
		"a NOT IN (b, 'y')":       Unknown,
	} {
		f, err := CompileSQL(condition, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := f.Evaluate(&m); got != want || (err != nil) != (want == Unknown) {
			t.Errorf("%s is %v with the error %v, want %v", condition, got, err, want)
		}
	}
}
