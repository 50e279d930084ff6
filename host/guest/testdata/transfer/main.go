// The handler moves as many MiB as its message says, with the server whose URL follows, and prints the answer.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"runtime/pprof"
	"testing/iotest"
	"time"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

var kept [][]byte

func handle(u *sdk.Unit) (err error) {
	var size int64
	var url string
	fmt.Sscan(string(u.Message(0).Body()), &size, &url)
	size <<= 20
	source := fmt.Sprint(url, "/source/", size)
	req, _ := http.NewRequest(http.MethodPut, url+"/sink", nil)
	switch verb := u.Message(0).Type(); verb {
	case "keep", "churn": // holds size bytes, and makes garbage
		live := make([][]byte, size>>16)
		for i := range 4 * len(live) {
			live[i%len(live)] = make([]byte, 1<<16)
		}
		if verb == "keep" {
			kept = live
		}
		return nil
	case "leave":
		time.AfterFunc(time.Millisecond, func() { os.WriteFile("/tmp/report.csv", nil, 0o600) })
		return nil
	case "look":
		time.Sleep(5 * time.Millisecond)
		_, err := os.Stat("/tmp/report.csv")
		fmt.Println(errors.Is(err, os.ErrNotExist))
		return nil
	case "whole":
		resp, err := u.HTTP(sdk.Request{URL: source})
		if err == nil {
			resp, err = u.HTTP(sdk.Request{Method: req.Method, URL: req.URL.String(), Body: resp.Body})
		}
		if err == nil {
			fmt.Printf("%s\n", resp.Body)
		}
		return err
	default:
		resp, err := http.Get(source)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if err := prepare(req, verb, resp.Body, size); err != nil {
			return err
		}
	}
	pprof.Do(context.Background(), pprof.Labels("stage", "upload"), func(context.Context) { err = send(req) })
	return err
}

func prepare(req *http.Request, verb string, data io.ReadCloser, size int64) error {
	req.Body = data
	switch verb {
	case "file":
		file, err := os.Create("copy")
		if err != nil {
			return err
		}
		defer file.Seek(0, io.SeekStart)
		req.Body = file
		req.ContentLength, err = io.Copy(file, data)
		return err
	case "multipart":
		reader, writer := io.Pipe()
		form := multipart.NewWriter(writer)
		req.Body = reader
		req.Header.Set("Content-Type", form.FormDataContentType())
		go func() {
			part, _ := form.CreateFormFile("file", "copy")
			_, err := io.Copy(part, data)
			writer.CloseWithError(errors.Join(err, form.Close()))
		}()
	case "short":
		req.ContentLength = size + 1
	case "broken":
		req.Body = io.NopCloser(io.MultiReader(data, iotest.ErrReader(errors.New("the source broke"))))
	case "host":
		req.Host = "other.test"
	case "trailer":
		req.Trailer = http.Header{"Checksum": {"1"}}
	case "echo":
		req.URL.Path = "/echo"
	}
	return nil
}

func send(req *http.Request) error {
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if req.URL.Path == "/echo" {
		n, err := io.Copy(io.Discard, resp.Body)
		fmt.Println(n, resp.Trailer)
		return err
	}
	_, err = io.Copy(os.Stdout, resp.Body)
	return err
}
