// Command cloud uses the AWS SDK, resty and excelize.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/go-resty/resty/v2"
	"github.com/xuri/excelize/v2"

	"parley/sdk/http/vendortest/internal/dispatch"
)

func init() {
	dispatch.Handle(map[string]dispatch.Use{"s3": useS3, "resty": useResty, "excelize": useExcelize})
}

func main() {}

func useS3(ctx context.Context, _ string) (string, error) {
	cfg, err := config.LoadDefaultConfig(ctx)
	if err != nil {
		return "", err
	}
	client := s3.NewFromConfig(cfg)
	bucket, key := aws.String("bucket"), aws.String("2026/a b.txt")
	if _, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: strings.NewReader("stored")}); err != nil {
		return "", err
	}
	object, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: key})
	if err != nil {
		return "", err
	}
	content, err := io.ReadAll(object.Body)
	return string(content), errors.Join(err, object.Body.Close())
}

func useResty(_ context.Context, api string) (string, error) {
	var user struct{ Name string }
	resp, err := resty.New().R().EnableTrace().SetBody(map[string]string{"name": "Kim"}).SetResult(&user).Post(api + "/echo")
	if err != nil {
		return "", err
	}
	return resp.Status() + " " + user.Name, nil
}

// useExcelize writes more than the 16 MiB that a stream writer keeps in memory.
func useExcelize(_ context.Context, api string) (string, error) {
	file := excelize.NewFile()
	defer file.Close()
	writer, err := file.NewStreamWriter("Sheet1")
	if err != nil {
		return "", err
	}
	for row := 1; row <= 30_000; row++ {
		if err := writer.SetRow(fmt.Sprint("A", row), []any{row, strings.Repeat("text ", 100)}); err != nil {
			return "", err
		}
	}
	if err := writer.Flush(); err != nil {
		return "", err
	}
	spilled, err := os.ReadDir(os.TempDir())
	if err != nil {
		return "", err
	}
	var workbook bytes.Buffer
	if err := file.Write(&workbook); err != nil {
		return "", err
	}
	resp, err := resty.New().R().SetBody(workbook.Bytes()).Post(api + "/workbook")
	return fmt.Sprintf("%s rows, %d temporary file", resp, len(spilled)), err
}
