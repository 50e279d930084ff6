package sql

import (
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"parley/sdk"
)

func TestQuestionMarksAreNumberedOnlyWhereTheyMustBeParameters(t *testing.T) {
	for text, want := range map[string]string{
		"SELECT ?, ?":                            "SELECT $1, $2",
		`SELECT '?', "?", ? /* ? */, ? -- ?`:     `SELECT '?', "?", $1 /* ? */, $2 -- ?`,
		"SELECT 'it''s ?', '$', ?, ?":            "SELECT 'it''s ?', '$', $1, $2",
		"SELECT doc ? $1, doc ? $2":              "",
		"SELECT ?":                               "",
		"SELECT $tag$ ? $tag$, ? FROM unchanged": "",
	} {
		if want == "" {
			want = text
		}
		if got := numberPlaceholders(text, 2); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzPlaceholders(f *testing.F) {
	f.Add(`SELECT '?', "a", ? /* ? */ -- ?`)
	f.Fuzz(func(t *testing.T, text string) {
		if got := numberPlaceholders(text, 1); got != text && strings.ReplaceAll(got, "$1", "?") != strings.ReplaceAll(text, "$1", "?") {
			t.Errorf("%q became %q", text, got)
		}
	})
}

func FuzzTimes(f *testing.F) {
	f.Add(int64(1709251199), int32(19800))
	f.Add(int64(-63549316800), int32(-21208))
	f.Fuzz(func(t *testing.T, seconds int64, offset int32) {
		want := time.Unix(seconds%1e12, 5000).In(time.FixedZone("", int(offset%50000)/60*60))
		if got, ok := parseTime(formatTime(want)); !ok || !got.Equal(want) {
			t.Errorf("%v is written as %s and read as %v", want, formatTime(want), got)
		}
	})
}

func TestAFakeAnswersDatabaseSQL(t *testing.T) {
	db, _ := sql.Open("parley", "shop")
	fake := sdk.Fake{Messages: []sdk.FakeMessage{{}}, SQL: func(sdk.SQLStatement) (*sdk.SQLResult, error) {
		return &sdk.SQLResult{Columns: []sdk.SQLColumn{{Name: "n"}}, Rows: [][][]byte{{[]byte("7")}}}, nil
	}}
	var n int
	out := fake.Run(func(*sdk.Unit) error { return db.QueryRow("SELECT $1", []any{`a"\`, nil, []byte{1}, 2}).Scan(&n) })
	if out.Err != nil || n != 7 || string(out.Statements[0].Params[0].Data) != `{"a\"\\",NULL,"\\x01","2"}` {
		t.Errorf("got %d, %v, %q", n, out.Err, out.Statements[0].Params[0].Data)
	}
	if _, err := db.Exec("SELECT 1"); !errors.Is(err, sdk.ErrUnitDone) {
		t.Errorf("outside a handler: %v", err)
	}
}
