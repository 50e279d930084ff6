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
		for range 2 {
			near, far := old.converse("")
			old.run("dialog send --body "+long, near)
			old.run("dialog receive work")
			old.run("dialog send --body reply", far)
			old.run("dialog end", far)
			now.want("dialog archive work --conversation "+far, "body", "hello "+long+" reply")
		}
		now.want("dialog archive work --service Work", "far_service", "Home Home")
		now.run("audit")
	})
}

// TestTheArchiveInBothStores reads what a release has moved to PostgreSQL and what it has left in Redis. The release then reads what the current host
// has moved, directly and through that host.
func TestTheArchiveInBothStores(t *testing.T) { eachOf(t, since(seventh), archiveInBothStores) }

func archiveInBothStores(t *testing.T, release *build) {
	old, now := pair(t, release)
	pg, address := pgtest.Shared(t).NewDatabase(t, ""), freeAddress(t)
	config := fmt.Sprintf("host: {api: {listen: %q}}\ndatabases: [{name: shop, url: \"file:%s\"}]\n", address, old.file(pg.URL)) +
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
		c.wantAllOf(old, list)
		c.want(list, "far_service", strings.TrimSpace(strings.Repeat("Home ", len(handles))))
		for _, handle := range handles {
			c.want(list+" --conversation "+handle, "body", "hello reply")
			c.wantAllOf(old, list+" --conversation "+handle)
		}
	}

	old.run(migrate)
	stop := old.serve(config)
	converse(old, "--error 5 --description withdrawn")
	awaitMove()
	stop()
	converse(old, "")
	wantTranscripts(now)
	now.want(list, "error_description", "withdrawn")

	now.want(migrate, "previous_schema_version", schemaOf[release])
	defer now.serve(config)()
	converse(now, "")
	awaitMove()
	wantTranscripts(now)
	wantTranscripts(old.through(address, "auditor --role read"))
	now.run("audit")
}
