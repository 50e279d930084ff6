//go:build sdks

package sdks

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/cputime"
	"parley/internal/testkit/pgtest"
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
	mux.HandleFunc("GET /shop/stored.gz", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		_ = gzip.NewWriter(w).Close()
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
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/../") { // the mux would redirect it
			w.Header().Set("ETag", r.URL.Path)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// openBookshop returns a transaction in a database with the tables of testdata/libraries/databases.ts.
func openBookshop(t *testing.T) model.SQL {
	t.Helper()
	url := pgtest.Start(t).URL("postgres", "postgres")
	pgtest.Exec(t, url, `CREATE TABLE shops (id int PRIMARY KEY, name text);
		CREATE TABLE books (id int PRIMARY KEY, shop int, sold timestamptz, exact timestamp, day date, flags bool[], copies bigint, tags jsonb)`)
	db, err := postgres.OpenScratch(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close(context.Background()) })
	return db
}

// TestTypeScriptLibraries has one plugin for all its packages, because each module takes seconds to compile.
func TestTypeScriptLibraries(t *testing.T) {
	t.Parallel()
	var mails atomic.Int32
	p, api := loadCaller(t, withPackages(t, "testdata/libraries"), awsMock(&mails), guest.Options{
		Limits: guest.Limits{Time: 2 * time.Minute}, Capabilities: []guest.Capability{guest.ToDatabase + "shop"},
	})
	t.Run("the AWS SDK", func(t *testing.T) {
		wantSent(t, run(t, p, plain("s3", api)), `["+9NwcQ==","Grüße",[["a&%0D%E2%80%A8%EF%BF%BD",7,"2026-03-08T07:00:00.000Z"]],true,1]`)
		wantSent(t, run(t, p, plain("s3Exact", api)), `["gzip",31,"/shop/a/../b"]`)
		wantSent(t, run(t, p, plain("upload", api)), uploadChecksum())
		wantSent(t, run(t, p, plain("ses", api)), `"Grüße 1"`)
		wantSent(t, run(t, p, plain("sqs", api)), `"Grüße"`)
	})
	t.Run("Drizzle and Kysely", func(t *testing.T) {
		db := openBookshop(t)
		for verb, want := range map[string]string{
			"drizzleRows": `[[{"shop":1,"book":70}],{"id":70,"shop":1,"sold":"2026-03-08T07:00:00.123Z","exact":"2026-03-08 07:00:00.123456",` +
				`"day":"2026-03-08","flags":[true,false],"copies":5,"tags":["a"]},1,1]`,
			"drizzleTransactions": `[["23505","added","Rollback","NotSupportedError"],[{"ids":[12,13]}]]`,
			"kysely":              `["23505","AbortedTransactionError",1,[{"list":[1,null],"day":"2026-03-08T00:00:00.000Z","bytes":[{"0":255}]}]]`,
		} {
			unit := &model.Unit{ID: 1, Messages: []broker.Message{plain(verb, "")}}
			wantSent(t, p.Run(t.Context(), &host.Invocation{Queue: "orders", Unit: unit, Attempt: 1, Effects: shop{}, SQL: db}), want)
		}
	})
}

// uploadChecksum is what awsMock echoes for the upload of testdata/libraries/aws.ts.
func uploadChecksum() string {
	sum := crc32.ChecksumIEEE(bytes.Repeat([]byte{7}, 500_000))
	return strconv.Quote(base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, sum)))
}

// BenchmarkS3Put measures the CPU time of an upload of 500 KB with the AWS SDK, including the mock server's.
func BenchmarkS3Put(b *testing.B) {
	const target = 100 * time.Millisecond
	p, api := loadCaller(b, withPackages(b, "testdata/libraries"), awsMock(new(atomic.Int32)), guest.Options{})
	want := uploadChecksum()
	put := func() { wantSent(b, run(b, p, plain("upload", api)), want) }
	first := cputime.Of(b, put)
	each := cputime.Of(b, func() {
		for b.Loop() {
			put()
		}
	}) / time.Duration(b.N)
	b.ReportMetric(first.Seconds()*1000, "first-cpu-ms")
	b.ReportMetric(each.Seconds()*1000, "cpu-ms/op")
	if each > target {
		b.Errorf("an upload takes %v of CPU, and the target is %v", each, target)
	}
}
