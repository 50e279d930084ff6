//go:build compat

package compat

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/testkit/pgtest"
)

// TestDialogArchive reads what a release has archived, both before the index exists and after.
func TestDialogArchive(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		old, now := pair(t, release)
		settings := "retention: on, archive: on"
		if release.format >= 2 {
			settings += ", compression: zstd"
		}
		old.apply(strings.Replace(definitions, "retention: on", settings, 1))
		long := strings.Repeat("x", 5000)
		archive := func(c cli) (handle string) {
			near, far := c.converse("")
			c.run("dialog send --body "+long, near)
			c.run("dialog receive work")
			c.run("dialog send --body reply", far)
			c.run("dialog end", far)
			return far
		}
		wantTranscript := func(handle string) {
			now.want("dialog archive work --conversation "+handle, "body", "hello "+long+" reply")
		}
		handles := []string{archive(old), archive(old)}
		now.migrate()
		wantTranscript(handles[0])
		wantTranscript(archive(now))
		wantTranscript(handles[1])
		now.want("dialog archive work --service Work", "far_service", "Home Home Home")
		now.run("audit")
	})
}

// TestTheArchiveInBothStores reads what a release has moved to PostgreSQL and what it has left in Redis.
func TestTheArchiveInBothStores(t *testing.T) { eachOf(t, since(seventh), archiveInBothStores) }

func archiveInBothStores(t *testing.T, release *build) {
	old, now := pair(t, release)
	pg := pgtest.Shared(t).NewDatabase(t, "")
	config := fmt.Sprintf("databases: [{name: shop, url: \"file:%s\"}]\n", old.file(pg.URL)) +
		strings.Replace(definitions, "retention: on", "retention: on, archive: on, archive_database: shop", 1)
	withDatabase := " -f " + old.file(config)
	migrate, list := "database migrate --owner-url "+pg.OwnerURL+withDatabase, "dialog archive work"+withDatabase
	var handles []string
	converse := func(c cli, endFlags string) {
		_, far := c.converse("")
		c.run("dialog send --body reply --prop k=v", far)
		c.run("dialog end "+endFlags, far)
		handles = append(handles, far)
	}
	awaitMove := func() {
		eventually(t, "the archive to reach PostgreSQL", func() bool {
			return pgtest.Exec(t, pg.OwnerURL, "SELECT count(*) FROM parley.archived_conversations") == fmt.Sprint(len(handles))
		})
	}
	wantTranscripts := func(c cli) {
		c.want(list, "far_service", strings.TrimSpace(strings.Repeat("Home ", len(handles))))
		for _, handle := range handles {
			c.want(list+" --conversation "+handle, "body", "hello reply")
		}
	}

	old.run(migrate)
	stop := old.serve(config)
	converse(old, "--error 5 --description withdrawn")
	awaitMove()
	stop()
	converse(old, "")
	wantSame := old.record(list, list+" --conversation "+handles[0], list+" --conversation "+handles[1])
	now.migrate()
	wantSame(now)
	wantTranscripts(now)
	now.want(list, "error_description", "withdrawn")

	now.want(migrate, "previous_schema_version", schemaOf[release])
	defer now.serve(config)()
	converse(now, "")
	awaitMove()
	wantTranscripts(now)
	now.run("audit")
}
