//go:build sdks

package sdks

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/host/guest"
)

// awsMock answers as the storage, mail and queue services of AWS do, and counts the mails.
func awsMock(mails *atomic.Int32) http.Handler {
	var objects sync.Map
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /shop/{key...}", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		objects.Store(r.PathValue("key"), body)
		w.Header().Set("ETag", r.Header.Get("X-Amz-Checksum-Crc32"))
	})
	mux.HandleFunc("GET /shop/{key...}", func(w http.ResponseWriter, r *http.Request) {
		if body, ok := objects.Load(r.PathValue("key")); ok {
			w.Header().Set("X-Amz-Checksum-Crc32", "+9NwcQ==")
			_, _ = w.Write(body.([]byte))
			return
		}
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, `<?xml version="1.0" encoding="UTF-8"?>`+"\n<Error><Code>NoSuchKey</Code><Message>No such key.</Message></Error>")
	})
	mux.HandleFunc("GET /shop/{$}", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">`+
			"<Contents><Key>a&amp;&#13;\u2028\ufffd</Key><Size>7</Size><LastModified>2026-03-08T07:00:00.000Z</LastModified></Contents></ListBucketResult>")
	})
	mux.HandleFunc("POST /shop/{$}", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<DeleteResult><Deleted><Key>a</Key></Deleted></DeleteResult>")
	})
	mux.HandleFunc("POST /{$}", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Target") == "AmazonSQS.SendMessage" {
			var sent struct{ MessageBody string }
			_ = json.NewDecoder(r.Body).Decode(&sent)
			_, _ = fmt.Fprintf(w, `{"MessageId": %q, "MD5OfMessageBody": "%x"}`, sent.MessageBody, md5.Sum([]byte(sent.MessageBody)))
			return
		}
		_, _ = fmt.Fprintf(w, "<SendEmailResponse><SendEmailResult><MessageId>%s %d</MessageId></SendEmailResult></SendEmailResponse>",
			r.PostFormValue("Message.Subject.Data"), mails.Add(1))
	})
	return mux
}

// TestTypeScriptLibraries has one plugin for all its packages, because each module takes seconds to compile.
func TestTypeScriptLibraries(t *testing.T) {
	t.Parallel()
	var mails atomic.Int32
	p, api := loadCaller(t, withPackages(t, "testdata/libraries"), awsMock(&mails), guest.Options{Limits: guest.Limits{Time: 2 * time.Minute}})
	t.Run("the AWS SDK", func(t *testing.T) {
		wantSent(t, run(t, p, plain("s3", api)), `["+9NwcQ==","Grüße",[["a&%0D%E2%80%A8%EF%BF%BD",7,"2026-03-08T07:00:00.000Z"]],true,1]`)
		wantSent(t, run(t, p, plain("ses", api)), `"Grüße 1"`)
		wantSent(t, run(t, p, plain("sqs", api)), `"Grüße"`)
	})
}
