//go:build long

package vendortest

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/fstest"
	"time"

	"github.com/go-pdf/fpdf"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/compiled"
	"parley/sdk/http/vendortest/internal/documents"
)

const orderCount = 200_000

// ordersCSV returns 20 MB of orders, and their first three columns without the header.
func ordersCSV() (orders, report []byte) {
	random := rand.New(rand.NewPCG(1, 1))
	orders = []byte("id,customer,cents,note\n")
	for id := range orderCount {
		start := fmt.Sprintf("%d,customer-%07d@example.com,%d", id, random.IntN(1e7), random.IntN(1e5))
		orders = fmt.Appendf(orders, "%s,\"Leave it at the door, please. Référence %016x\"\n", start, random.Uint64())
		report = fmt.Appendln(report, start)
	}
	return orders, report
}

// photo returns a JPEG of 12 megapixels, with enough noise for about 3 MB.
func photo(t *testing.T) []byte {
	random, picture := rand.New(rand.NewPCG(1, 1)), image.NewYCbCr(image.Rect(0, 0, 4032, 3024), image.YCbCrSubsampleRatio420)
	for i := range picture.Y {
		picture.Y[i], picture.Cb[i/4], picture.Cr[i/4] = byte(i%4032/20+random.IntN(20)), byte(i>>16), 140
	}
	var file bytes.Buffer
	check(t, jpeg.Encode(&file, picture, &jpeg.Options{Quality: 88}))
	return file.Bytes()
}

func scan(t *testing.T, photo []byte) []byte {
	pdf := fpdf.New("P", "mm", "A4", "")
	pdf.RegisterImageOptionsReader("photo", fpdf.ImageOptions{ImageType: "JPEG"}, bytes.NewReader(photo))
	for range 50 {
		pdf.AddPage()
		pdf.ImageOptions("photo", 10, 10, 190, 0, false, fpdf.ImageOptions{}, 0, "")
	}
	var file bytes.Buffer
	check(t, pdf.Output(&file))
	return file.Bytes()
}

func TestDocumentLibrariesGiveTheirNativeResults(t *testing.T) {
	orders, _ := ordersCSV()
	picture := photo(t)
	const section = "## Orders\n\nAn *order* has [lines](lines.md), and a `total` that is the sum of their prices.\n\n| a | b |\n|---|---|\n| 1 | 2 |\n\n"
	files := fstest.MapFS{
		"orders.csv": {Data: orders}, "photo.jpg": {Data: picture}, "scan.pdf": {Data: scan(t, picture)}, "manual.md": {Data: bytes.Repeat([]byte(section), 8000)},
	}
	for name, file := range files {
		t.Logf("%s has %d bytes", name, len(file.Data))
	}
	store := httptest.NewServer(http.FileServerFS(files))
	defer store.Close()
	client := outbound.NewClient(outbound.Options{})
	defer client.Close()
	wasm, err := pluginbuild.Compile(t.Context(), "documents")
	check(t, err)
	plugin, err := guest.Load(t.Context(), wasm, guest.Options{
		HTTP: client, CacheDir: compiled.Dir(), Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(store.URL)},
		Limits: guest.Limits{Time: time.Hour}, // the result must not depend on the machine's load
	})
	check(t, err)
	defer plugin.Close(context.Background())
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir()) // pdfcpu writes there
	for library, use := range documents.Uses {
		t.Run(library, func(t *testing.T) {
			want, err := use(t.Context(), store.URL)
			check(t, err)
			result := attempt(t, plugin, library, store.URL)
			// Other libraries may have filled the instance. A host then delivers the message again, uncounted, to another one.
			if result.Settlement.Verdict == model.VerdictRelease {
				result = attempt(t, plugin, library, store.URL)
			}
			wantSent(t, result, want)
		})
	}
}
