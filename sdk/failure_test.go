package sdk_test

import (
	"errors"
	"testing"

	"parley/internal/model/sbxml"
	"parley/internal/testkit/errorbody"
	"parley/sdk"
)

// TestFailureIsWhatTheBrokerWrites: a plugin reads what the broker writes, and writes the same.
func TestFailureIsWhatTheBrokerWrites(t *testing.T) {
	for _, f := range []sdk.Failure{
		{12, `Unknown cost center "127-1000".`},
		{-8489, ""},
		{1, "a < b && c > d ]]> &amp; &#65;"},
		{2147483647, "l1\r\nl2\rl3\n\tx  "},
		{-2147483648, "caf\u00e9 \u202e \U0001f600"},
		{1, "\x00\x1b\xff\uffff"},
	} {
		body := errorbody.Encode(f.Code, f.Description)
		if got := f.Body(); string(got) != string(body) {
			t.Errorf("got  %s\nwant %s", got, body)
		}
		code, text, err := sbxml.Parse(body)
		got, failed := sdk.ParseFailure(body)
		if err != nil || failed != nil || got != (sdk.Failure{Code: code, Description: text}) {
			t.Errorf("%s: got %+v, %v, want %d, %q", body, got, failed, code, text)
		}
	}
}

func TestFailuresOfOtherWriters(t *testing.T) {
	for _, body := range []string{
		"<?xml version=\"1.0\"?>\n<Error xmlns=\"http://schemas.microsoft.com/SQL/ServiceBroker\">\n<Code>12</Code>\n<Description>\nNo cost center\r\n</Description>\n</Error>\n",
		`<e:Error xmlns:e="u"><e:Code>1</e:Code><e:Description>x</e:Description></e:Error>`,
		`<Error><Code>1</Code><Message lang="en">x</Message></Error>`,
		"<Error><Description>x</Description><Code>\n 7 </Code></Error>",
		`<Error><Code>1</Code><Description>&lt;a&#38;&#x41;&apos;&quot;<!-- <c> --><![CDATA[<b>&amp;]]></Description></Error>`,
		`<Error><Extra a="1"><Code>9</Code></Extra><Code>1</Code><Description/></Error>`,
		"<Error><Code>1</Code><Description>a\rb\r\nc&#13;</Description></Error>",
		`<Error a="'>"><Code a='"/>'>1</Code><Description>x</Description></Error >`,
		"\uFEFF<Error><Code>1</Code><Description>x</Description></Error>",
	} {
		code, text, err := sbxml.Parse([]byte(body))
		got, failed := sdk.ParseFailure([]byte(body))
		if err != nil || failed != nil || got != (sdk.Failure{Code: code, Description: text}) {
			t.Errorf("%s: got %+v, %v, want %d, %q, %v", body, got, failed, code, text, err)
		}
	}
	for _, body := range []string{
		"", "x", "<", "<>", "<Error>", "<Error/>", "<Error><Code>1</Code></Error>", "<Error><Description>x</Description></Error>", "<Error><Code>x</Code><Description>x</Description></Error>",
		"<Fault><Code>1</Code><Description>x</Description></Fault>", "<Error><Code>1</Code><Description>x", "<Error><Code>2147483648</Code><Description>x</Description></Error>", "</a></b>", "< ><!--",
	} {
		if got, err := sdk.ParseFailure([]byte(body)); !errors.Is(err, sdk.ErrNoFailure) {
			t.Errorf("%q: got %+v, %v, want %v", body, got, err, sdk.ErrNoFailure)
		}
	}
}

func TestHandlerReadsAFailure(t *testing.T) {
	want := sdk.Failure{Code: 42, Description: "no gears < 7"}
	fake := sdk.Fake{Messages: []sdk.FakeMessage{{Kind: sdk.ErrorKind, Conversation: "c", Body: want.Body()}}}
	fake.Run(func(u *sdk.Unit) error {
		if got, err := u.Message(0).Failure(); got != want || err != nil {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
		return nil
	})
}

func FuzzParseFailure(f *testing.F) {
	f.Add([]byte(`<Error><Code>1</Code><Description>&lt;</Description></Error>`))
	f.Fuzz(func(t *testing.T, body []byte) {
		read, err := sdk.ParseFailure(body)
		if code, text, other := sbxml.Parse(body); other == nil && (err != nil || read != (sdk.Failure{Code: code, Description: text})) {
			t.Errorf("%q: got %+v, %v, want %d, %q", body, read, err, code, text)
		}
	})
}
