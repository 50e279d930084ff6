// Package documents uses libraries for documents, images and data in the same way inside and outside of a plugin.
package documents

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/csv"
	"errors"
	"fmt"
	"image"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/disintegration/imaging"
	"github.com/fogleman/gg"
	"github.com/go-pdf/fpdf"
	"github.com/gocarina/gocsv"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go"
	pdfcpu "github.com/pdfcpu/pdfcpu/pkg/api"
	"github.com/xuri/excelize/v2"
	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	"golang.org/x/image/draw"
	"golang.org/x/image/tiff"

	"parley/sdk/http/vendortest/internal/dispatch"
)

// Uses each download a file, and return the size and digest of what a library makes of it.
var Uses = map[string]dispatch.Use{
	"imaging":  convert("photo.jpg", thumbnail),
	"x-image":  convert("photo.jpg", toTIFF),
	"gg":       convert("photo.jpg", caption),
	"pdfcpu":   convert("scan.pdf", stamp),
	"fpdf":     convert("orders.csv", toPDF),
	"excelize": convert("orders.csv", toWorkbook),
	"gocsv":    convert("orders.csv", throughStructs),
	"parquet":  convert("orders.csv", throughParquet),
	"zstd":     convert("orders.csv", toZstd),
	"goldmark": convert("manual.md", toHTML),
}

func convert(file string, use func(in io.Reader, out io.Writer) error) dispatch.Use {
	return func(_ context.Context, store string) (string, error) {
		resp, err := http.Get(store + "/" + file)
		if err != nil {
			return "", err
		}
		defer resp.Body.Close()
		var out bytes.Buffer
		err = use(resp.Body, &out)
		return fmt.Sprintf("%d bytes, %x", out.Len(), sha256.Sum256(out.Bytes())), err
	}
}

func thumbnail(in io.Reader, out io.Writer) error {
	photo, err := imaging.Decode(in, imaging.AutoOrientation(true))
	if err != nil {
		return err
	}
	return imaging.Encode(out, imaging.Resize(photo, 1200, 0, imaging.Lanczos), imaging.JPEG)
}

func toTIFF(in io.Reader, out io.Writer) error {
	photo, _, err := image.Decode(in)
	if err != nil {
		return err
	}
	small := image.NewRGBA(image.Rect(0, 0, 1200, 900))
	draw.BiLinear.Scale(small, small.Bounds(), photo, photo.Bounds(), draw.Src, nil)
	return tiff.Encode(out, small, nil)
}

func caption(in io.Reader, out io.Writer) error {
	photo, _, err := image.Decode(in)
	if err != nil {
		return err
	}
	canvas := gg.NewContextForImage(photo)
	canvas.SetRGBA(1, 1, 1, 0.5)
	canvas.DrawCircle(500, 500, 400)
	canvas.Fill()
	canvas.DrawString("Preview", 100, 100)
	return imaging.Encode(out, canvas.Image(), imaging.JPEG)
}

// stamp describes its result, whose bytes depend on the time.
func stamp(in io.Reader, out io.Writer) error {
	scan, err := io.ReadAll(in)
	if err = errors.Join(err, os.WriteFile("scan.pdf", scan, 0o600)); err != nil {
		return err
	}
	ctx := context.Background()
	if err := pdfcpu.AddTextWatermarksFile(ctx, "scan.pdf", "paid.pdf", nil, true, "Paid", "", nil); err != nil {
		return err
	}
	pages, countErr := pdfcpu.PageCountFile(ctx, "paid.pdf")
	isStamped, err := pdfcpu.HasWatermarksFile(ctx, "paid.pdf", nil)
	fmt.Fprint(out, pages, isStamped)
	return errors.Join(err, countErr)
}

// eachRow reads the first rows of a CSV file.
func eachRow(in io.Reader, rows int, use func(number int, row []string) error) error {
	reader := csv.NewReader(in)
	for number := 1; number <= rows; number++ {
		row, err := reader.Read()
		if err == nil {
			err = use(number, row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func toPDF(in io.Reader, out io.Writer) error {
	pdf := fpdf.New("P", "mm", "A4", "")
	pdf.SetCreationDate(time.Unix(1, 0).UTC())
	pdf.SetModificationDate(time.Unix(1, 0).UTC())
	pdf.SetFont("Helvetica", "", 8)
	pdf.AddPage()
	err := eachRow(in, 20_000, func(_ int, row []string) error {
		pdf.CellFormat(0, 5, strings.Join(row, " "), "B", 1, "", false, 0, "")
		return nil
	})
	return errors.Join(err, pdf.Output(out))
}

func toWorkbook(in io.Reader, out io.Writer) error {
	book := excelize.NewFile()
	defer book.Close()
	err := eachRow(in, 50_000, func(number int, row []string) error { return book.SetSheetRow("Sheet1", fmt.Sprint("A", number), &row) })
	return errors.Join(err, book.Write(out))
}

type order struct {
	ID       int    `csv:"id"`
	Customer string `csv:"customer"`
	Cents    int    `csv:"cents"`
	Note     string `csv:"note"`
}

func throughStructs(in io.Reader, out io.Writer) error {
	var orders []order
	if err := gocsv.Unmarshal(in, &orders); err != nil {
		return err
	}
	return gocsv.Marshal(orders, out)
}

// throughParquet reads its file back, because that names the build which wrote it.
func throughParquet(in io.Reader, out io.Writer) error {
	var orders []order
	if err := gocsv.Unmarshal(in, &orders); err != nil {
		return err
	}
	if err := parquet.WriteFile("orders.parquet", orders); err != nil {
		return err
	}
	orders, err := parquet.ReadFile[order]("orders.parquet")
	return errors.Join(err, gocsv.Marshal(orders, out))
}

func toZstd(in io.Reader, out io.Writer) error {
	writer, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	_, err = io.Copy(writer, in)
	return errors.Join(err, writer.Close())
}

func toHTML(in io.Reader, out io.Writer) error {
	source, err := io.ReadAll(in)
	return errors.Join(err, goldmark.New(goldmark.WithExtensions(extension.GFM)).Convert(source, out))
}
