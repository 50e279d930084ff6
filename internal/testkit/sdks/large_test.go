//go:build sdks

package sdks

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
)

// numberedPiece is as in testdata/streaming/uploads.
func numberedPiece(number int) []byte { return bytes.Repeat([]byte{byte(number)}, 64<<10) }

// uploadMock answers with the size of the pieces that arrived in order, and whether the request stated its length.
func uploadMock() http.Handler {
	count := func(w http.ResponseWriter, r *http.Request, body io.Reader) {
		piece := numberedPiece(0)
		for pieces := 0; ; pieces++ {
			if _, err := io.ReadFull(body, piece); err != nil || !bytes.Equal(piece, numberedPiece(pieces)) {
				_, _ = fmt.Fprintf(w, "%g MiB, %v, sized: %t", float64(pieces)/16, err, r.ContentLength > 0)
				return
			}
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { count(w, r, r.Body) })
	mux.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		http.Redirect(w, r, "/", http.StatusTemporaryRedirect)
	})
	mux.HandleFunc("/rejected", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "rejected", http.StatusForbidden) })
	mux.HandleFunc("/gzip", func(w http.ResponseWriter, r *http.Request) {
		if body, err := gzip.NewReader(r.Body); err == nil {
			count(w, r, body)
		}
	})
	mux.HandleFunc("/form", func(w http.ResponseWriter, r *http.Request) {
		if file, header, err := r.FormFile("file"); err == nil && header.Filename == "report.bin" {
			count(w, r, file)
		}
	})
	mux.HandleFunc("/download/{mib}", func(w http.ResponseWriter, r *http.Request) {
		mib, _ := strconv.Atoi(r.PathValue("mib"))
		for i := range 16 * mib {
			_, _ = w.Write(numberedPiece(i))
		}
	})
	return mux
}

func TestTypeScriptUploadsMoreThanItsMemory(t *testing.T) {
	t.Parallel()
	p, api := loadCaller(t, "testdata/streaming/uploads", uploadMock(), guest.Options{Limits: guest.Limits{Memory: 20 << 20}})
	const sized, chunked = "30 MiB, EOF, sized: true", "30 MiB, EOF, sized: false"
	for verb, want := range map[string]string{
		"generator": chunked, "relay": chunked, "gzip": chunked,
		"stated": sized, "fileStream": sized, "movedBlob": sized, "formBlob": sized, "formStream": sized,
		"parallel": "3 MiB, EOF, sized: false", "rejected": "rejected\n",
	} {
		t.Run(verb, func(t *testing.T) { wantSent(t, run(t, p, plain(verb, api+" 30")), want) })
	}
	for verb, want := range map[string]string{
		"misstated": "2097153", "movedStream": "cannot be sent again", "missingFile": "ENOENT", "broken": "the source broke", "aborted": "no longer needed",
	} {
		if got := run(t, p, plain(verb, api+" 2")).Settlement.FailText; !strings.Contains(got, want) {
			t.Errorf("%s failed with %q, want %q", verb, got, want)
		}
	}
}

// BenchmarkTypeScriptRelay pipes a download into an upload. Both sizes must fit the same small memory.
func BenchmarkTypeScriptRelay(b *testing.B) {
	p, api := loadCaller(b, "testdata/streaming/uploads", uploadMock(), guest.Options{Limits: guest.Limits{Memory: 20 << 20}})
	for _, mib := range []string{"50", "500"} {
		b.Run(mib+"MiB", func(b *testing.B) {
			for b.Loop() {
				wantSent(b, run(b, p, plain("relay", api+" "+mib)), mib+" MiB, EOF, sized: false")
			}
		})
	}
}

func TestTypeScriptHasRoomForLargeWork(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"handler.js": `
		const depth = (n) => (n === 0 ? 0 : 1 + depth(n - 1));
		let attempts = 0;
		const verbs = {
			recursion: () => [depth(5000), depth(5000)],
			cycle() {
				const page = { image: new Uint8Array(20 << 20) };
				page.parent = { page };
				return ++attempts;
			},
			async rows(unit) {
				const rows = await unit.query("SELECT n, md5(n::text) AS a, md5('') AS b, 'é' AS __proto__, NULL AS c FROM generate_series(1, 50000) n");
				return [rows.length, rows.at(-1).n, rows[0].__proto__];
			},
		};
		export default async (message, unit) => unit.send("own", String(await verbs[message.type](unit)));`})
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, guest.Options{Limits: guest.Limits{Memory: 32 << 20}, Capabilities: []guest.Capability{guest.ToDatabase + "shop"}})
	t.Run("an earlier attempt's garbage is freed", func(t *testing.T) {
		for attempt := range 3 {
			wantSent(t, run(t, p, plain("cycle", "")), strconv.Itoa(attempt+1))
		}
	})
	t.Run("recursion", func(t *testing.T) {
		wantSent(t, run(t, p, plain("recursion", "")), "5000,5000")
	})
	t.Run("rows beyond 4 MiB", func(t *testing.T) {
		unit := &model.Unit{ID: 1, Messages: []broker.Message{plain("rows", "")}}
		wantSent(t, p.Run(t.Context(), &host.Invocation{Queue: "orders", Unit: unit, Attempt: 1, Effects: shop{}, SQL: openBookshop(t)}), "50000,50000,é")
	})
}
