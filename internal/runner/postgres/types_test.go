package postgres

import (
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"math"
	"net"
	"net/netip"
	"testing"
	"time"

	"parley/internal/model"
	"parley/internal/testkit/tier"
	"parley/sdk"
	_ "parley/sdk/sql"
)

type (
	status  string
	uuid    [16]byte // like that of the usual libraries
	tags    []string
	address struct {
		City string `json:"city"`
	}
)

func (u uuid) String() string               { return keyText(u) }
func (u uuid) Value() (driver.Value, error) { return u.String(), nil }
func (tags) String() string                 { return "no array" }

func TestAPluginsParametersAreThoseOfANativeHandler(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	d := r.receive(1).claim()
	db := must(sql.Open("parley", ""))
	defer func() { _ = db.Close() }()
	at := time.Date(2030, 1, 31, 23, 30, 0, 123456789, time.FixedZone("", -5*3600))
	id, ip := uuid{0x6f, 0x1d, 15: 1}, net.ParseIP("192.0.2.1").To4()
	for types, values := range map[[3]string][]any{
		{"interval", "bigint"}:               {5 * time.Second, -36*time.Hour - 1500*time.Nanosecond, new(time.Minute), (*time.Duration)(nil)},
		{"interval[]", "bigint[]"}:           {[]time.Duration{time.Second, time.Hour}},
		{"text", "varchar", "int"}:           {time.March},
		{"text", "varchar"}:                  {"é'\\", "", status("paid"), new("x"), sql.NullString{}, sql.NullString{String: "x", Valid: true}, id, []byte("ab"), nil},
		{"bigint", "numeric", "float8"}:      {7, int8(-7), uint32(7), new(int64(7)), sql.NullInt64{Int64: 7, Valid: true}, "7"},
		{"numeric"}:                          {uint64(math.MaxUint64)},
		{"real", "float8", "numeric"}:        {0.1, float32(0.1), 1e20, math.Inf(-1), math.NaN()},
		{"bool", "jsonb"}:                    {true},
		{"timestamptz", "timestamp", "date"}: {at, &at, time.Time{}, sql.NullTime{Time: at, Valid: true}},
		{"time"}:                             {at},
		{"bytea"}:                            {[]byte{0, 255}, []byte{}, []byte(nil)},
		{"uuid"}:                             {id, [16]byte(id), id.String(), &id},
		{"uuid[]"}:                           {[]uuid{id}, [][16]byte{id}, []string{id.String()}},
		{"inet"}:                             {ip, netip.MustParseAddr("2001:db8::1"), netip.MustParsePrefix("192.0.2.0/24"), &net.IPNet{IP: ip, Mask: net.CIDRMask(32, 32)}},
		{"inet[]"}:                           {[]net.IP{ip}},
		{"macaddr"}:                          {net.HardwareAddr{1, 2, 3, 4, 5, 6}},
		{"text[]", "jsonb", "json"}:          {[]string{"a", `b",\`, "", "NULL"}, []string{}, []string(nil), []*string{nil, new("x")}, &[]string{"a"}, []status{"paid"}, tags{"a"}},
		{"int[]", "jsonb"}:                   {[]int{1, 2}, [][]int{{1, 2}, {3, 4}}, [2]int{1, 2}, []any{1, nil}},
		{"bytea[]"}:                          {[][]byte{{0}, nil}},
		{"timestamptz[]"}:                    {[]time.Time{at}},
		{"jsonb[]"}:                          {[]address{{"Oslo"}}, []json.RawMessage{[]byte(`{"a": 1}`)}},
		{"jsonb", "json"}: {
			map[string]any{"a": []int{1}},
			map[string]int{},
			map[string]int(nil),
			address{"Oslo"},
			&address{"Oslo"},
			[]address{{"Oslo"}},
			json.RawMessage(`{"a": 1}`), []byte(`[1]`), `{"a": 1}`, 7,
		},
	} {
		for _, typ := range types {
			for i := 0; typ != "" && i < len(values); i++ {
				text := "SELECT coalesce(($1::" + typ + ")::text, 'SQL NULL')"
				var native, plugin string
				must(d.query("SAVEPOINT s"))
				failed := TxOf(d.tx).QueryRow(t.Context(), text, values[i]).Scan(&native)
				must(d.query("ROLLBACK TO s"))
				fake := sdk.Fake{Messages: []sdk.FakeMessage{{}}, SQL: d.runForFake}
				out := fake.Run(func(*sdk.Unit) error { return db.QueryRow(text, values[i]).Scan(&plugin) })
				must(d.query("ROLLBACK TO s"))
				if failed != nil || out.Err != nil || plugin != native {
					t.Errorf("%T %v as %s: a plugin sends %s (%v), pgx %s (%v)", values[i], values[i], typ, plugin, out.Err, native, failed)
				}
			}
		}
	}
	d.end(model.Settlement{Verdict: model.VerdictRelease})
}

func (d *delivery) runForFake(s sdk.SQLStatement) (*sdk.SQLResult, error) {
	p := s.Params[0]
	result, err := d.tx.Query(d.Context(), &model.SQLStatement{Text: s.Text, Params: []model.SQLValue{{Data: p.Data, Raw: p.IsBytes, Variants: p.Variants}}})
	if err != nil {
		return nil, err
	}
	return &sdk.SQLResult{Columns: []sdk.SQLColumn{{Name: "value"}}, Rows: result.Rows}, nil
}
