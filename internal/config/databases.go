package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/text/near"
)

// Database is one entry of databases: a PostgreSQL database that plugins may be granted.
type Database struct {
	Name           string    `yaml:"name"`
	URL            Secret    `yaml:"url"`
	Outbox         Switch    `yaml:"outbox"`
	OutboxQueues   []string  `yaml:"outbox_queues" ifblank:"the outbox reaches every queue"` // nil: all
	MaxConnections *int      `yaml:"max_connections"`
	Horizon        *Duration `yaml:"horizon"`
	InboxRetention *Duration `yaml:"inbox_retention"`
}

// Database returns the name of the database that p is granted, or "".
func (p *Plugin) Database() string { return guest.DatabaseOf(p.Capabilities) }

// FindDatabase returns the index of a database in f.Databases.
func (f *File) FindDatabase(name string) (int, error) {
	var names []string
	for _, d := range f.Databases {
		names = append(names, d.Name)
	}
	if i := slices.Index(names, name); i >= 0 {
		return i, nil
	}
	return 0, fmt.Errorf("the database %q is not defined; %s", name, near.Hint(name, names, fmt.Sprintf(`add databases: [{name: %s, url: "env:DATABASE_URL"}] to the config file`, name)))
}

// Horizon returns how long database i keeps an applied receipt: by default a minute, and at least two leases.
func (f *File) Horizon(i int) time.Duration {
	if stated := f.Databases[i].Horizon; stated != nil {
		return time.Duration(*stated)
	}
	return max(time.Minute, f.shortestHorizon())
}

func (f *File) shortestHorizon() time.Duration {
	lease := cmp.Or(time.Duration(orZero(f.Host.Lease)), model.DefaultLease)
	return 2 * max(lease, model.MinLease)
}

var databaseName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

func checkDatabaseName(name string) error {
	if !databaseName.MatchString(name) {
		return fmt.Errorf("the database name %.80q must be 1 to 63 letters, digits and . _ -", name)
	}
	return nil
}

const fewestConnections, mostConnections = 4, 10_000

func (c *checker) databases() {
	for i, d := range c.f.Databases {
		c.entryName("databases", i, d.Name, checkDatabaseName)
		if d.URL == (Secret{}) {
			c.bad("database: url is missing; write url: env:VARIABLE or file:PATH", "databases", i)
		}
		switch {
		case d.OutboxQueues != nil && !bool(d.Outbox):
			c.bad("outbox_queues has no effect without outbox: on", "databases", i, "outbox_queues")
		case d.OutboxQueues != nil && len(d.OutboxQueues) == 0:
			c.bad("outbox_queues is empty; list queues and topics, or remove the key to allow all", "databases", i, "outbox_queues")
		}
		for j, pattern := range d.OutboxQueues {
			if pattern == "" {
				c.bad("outbox_queues has an empty name", "databases", i, "outbox_queues", j)
			}
			c.refuse(checkNamed(guest.ToQueue, pattern), "databases", i, "outbox_queues", j)
		}
		if n := d.MaxConnections; n != nil && (*n < fewestConnections || *n > mostConnections) {
			c.bad(fmt.Sprintf("max_connections must be %d to %d: a host needs three for itself, and one for each concurrent attempt", fewestConnections, mostConnections),
				"databases", i, "max_connections")
		}
		if shortest := c.f.shortestHorizon(); c.f.Horizon(i) < shortest {
			c.bad(fmt.Sprintf("horizon must be at least %v, twice host.lease", Duration(shortest)), "databases", i, "horizon")
		}
		if horizon := c.f.Horizon(i); d.InboxRetention != nil && time.Duration(*d.InboxRetention) < 2*horizon {
			c.bad(fmt.Sprintf("inbox_retention must be at least %v, twice the horizon", Duration(2*horizon)), "databases", i, "inbox_retention")
		}
	}
	for i := range c.f.Plugins {
		c.databaseGrant(i)
	}
}

func (c *checker) databaseGrant(i int) {
	p := &c.f.Plugins[i]
	for j, capability := range p.Capabilities {
		name, grants := strings.CutPrefix(capability, string(guest.ToDatabase))
		if !grants {
			continue
		}
		c.refuse(CheckCapability(capability), "plugins", i, "capabilities", j)
		_, err := c.f.FindDatabase(name)
		c.refuse(err, "plugins", i, "capabilities", j)
		if name != p.Database() {
			c.bad("a plugin can have only one database, because an attempt is one transaction; send a message to a second plugin", "plugins", i, "capabilities", j)
		}
	}
}
