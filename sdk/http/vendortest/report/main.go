// Command report is a workflow that imports a CSV file from S3 into PostgreSQL, and uploads a report.
package main

import (
	"database/sql"
	"encoding/csv"
	"errors"
	"io"
	"os"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"parley/sdk/flow"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "shop")

type files struct{ Bucket, Orders, Report string }

func init() {
	flow.Handle(func(w *flow.Workflow, f files) (int, error) {
		count, err := flow.Step(w, "import", f.importOrders)
		if err == nil {
			_, err = flow.Step(w, "report", f.uploadReport)
		}
		return count, err
	})
}

func main() {}

const batchSize = 5000

func (f files) importOrders(ctx *flow.Context) (count int, _ error) {
	cfg, err := config.LoadDefaultConfig(ctx)
	if err != nil {
		return 0, err
	}
	object, err := s3.NewFromConfig(cfg).GetObject(ctx, &s3.GetObjectInput{Bucket: &f.Bucket, Key: &f.Orders})
	if err != nil {
		return 0, err
	}
	defer object.Body.Close()
	reader := csv.NewReader(object.Body)
	if _, err := reader.Read(); err != nil { // the header
		return 0, err
	}
	for {
		inserted, err := insertBatch(reader)
		if count += inserted; err != nil || inserted < batchSize {
			return count, err
		}
	}
}

func insertBatch(reader *csv.Reader) (int, error) {
	var ids, customers, cents, notes []string
	for len(ids) < batchSize {
		row, err := reader.Read()
		if err == io.EOF {
			break
		} else if err != nil {
			return 0, err
		}
		ids, customers, cents, notes = append(ids, row[0]), append(customers, row[1]), append(cents, row[2]), append(notes, row[3])
	}
	_, err := db.Exec("INSERT INTO orders SELECT * FROM unnest($1::int[], $2::text[], $3::int[], $4::text[])", ids, customers, cents, notes)
	return len(ids), err
}

func (f files) uploadReport(ctx *flow.Context) (string, error) {
	file, err := os.Create("report.csv")
	if err != nil {
		return "", err
	}
	defer file.Close()
	if err := writeReport(csv.NewWriter(file)); err != nil {
		return "", err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return "", err
	}
	cfg, err := config.LoadDefaultConfig(ctx)
	if err != nil {
		return "", err
	}
	_, err = s3.NewFromConfig(cfg).PutObject(ctx, &s3.PutObjectInput{Bucket: &f.Bucket, Key: &f.Report, Body: file})
	return f.Report, err
}

func writeReport(report *csv.Writer) error {
	rows, err := db.Query("SELECT id, customer, cents FROM orders ORDER BY id")
	if err != nil {
		return err
	}
	defer rows.Close()
	for row := make([]string, 3); rows.Next(); {
		if err := errors.Join(rows.Scan(&row[0], &row[1], &row[2]), report.Write(row)); err != nil {
			return err
		}
	}
	report.Flush()
	return errors.Join(rows.Err(), report.Error())
}
