package compute

import (
	"encoding/binary"
	"regexp"
	"sync"
	"time"

	_ "time/tzdata" // for a host without zone files

	"parley/sdk/abi"
)

const (
	zonePrice   = 20_000  // the same whether or not the zone is cached, so that fuel does not depend on other guests
	maxUnixTime = 1 << 43 // seconds; a little more than a JavaScript Date holds
)

var (
	// zoneName matches the names of the IANA database, and none of the other files in its folder, such as localtime.
	zoneName = regexp.MustCompile(`^[A-Z][\w+-]{0,20}(/[A-Z][\w+-]{0,20}){0,2}$`)
	zones    sync.Map // of *time.Location, by name

	errZone = failf(abi.ErrFormat, "the host's time zone database has no such zone: use an IANA name such as Europe/Stockholm")
)

func loadZone(name []byte) (*time.Location, error) {
	if !zoneName.Match(name) || string(name) == "Local" {
		return nil, errZone
	}
	if zone, ok := zones.Load(string(name)); ok {
		return zone.(*time.Location), nil
	}
	zone, err := time.LoadLocation(string(name))
	if err != nil {
		return nil, errZone
	}
	zones.Store(string(name), zone)
	return zone, nil
}

func zoneOffset(c *call) ([]byte, error) {
	c.Pay(zonePrice)
	at, err := c.number("at", -maxUnixTime, maxUnixTime)
	if err != nil {
		return nil, err
	}
	zone, err := loadZone(c.input)
	if err != nil {
		return nil, err
	}
	_, offset := time.Unix(at, 0).In(zone).Zone()
	return binary.BigEndian.AppendUint32(nil, uint32(int32(offset))), nil
}
