package config

import (
	"errors"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// RateLimit is the rate_limit of a queue.
type RateLimit struct {
	Rate  Rate `yaml:"rate" ifblank:"there is no limit"`
	Burst *int `yaml:"burst"` // broker.Rate.DefaultBurst when nil
}

// Fairness is the fairness of a queue.
type Fairness struct {
	Key            string `yaml:"key" ifblank:"tenants do not take turns"`
	MaxConcurrency int    `yaml:"max_concurrency" ifblank:"there is no limit"`
	Rate           Rate   `yaml:"rate" ifblank:"there is no limit"`
	Burst          *int   `yaml:"burst"` // broker.Rate.DefaultBurst when nil
}

// Rate is a number of messages per period, written as 50/s or 5/10s. An empty string is no limit.
type Rate broker.Rate

// UnmarshalText reads a rate.
func (r *Rate) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*r = Rate{}
		return nil
	}
	parsed, err := model.ParseRate(string(text))
	if e, ok := errors.AsType[*broker.Error](err); ok {
		_, cause, _ := strings.Cut(e.Text, "rate ") // the decoder names the key
		return errors.New(cause)
	}
	*r = Rate(parsed)
	return err
}

// MarshalText writes what UnmarshalText reads.
func (r Rate) MarshalText() ([]byte, error) { return []byte(broker.Rate(r).String()), nil }

func (l RateLimit) settings() broker.RateLimit {
	s := broker.RateLimit{Rate: broker.Rate(l.Rate), Burst: broker.Rate(l.Rate).DefaultBurst()}
	set(&s.Burst, l.Burst)
	return s
}

func (f Fairness) settings() broker.Fairness {
	perKey := RateLimit{f.Rate, f.Burst}.settings()
	return broker.Fairness{Key: f.Key, MaxConcurrency: f.MaxConcurrency, Rate: perKey.Rate, Burst: perKey.Burst}
}

// compression is the broker's value for the key compression.
func compression(stated string) string {
	if stated == "none" {
		return ""
	}
	return stated
}

// flowControl reports a wrong rate_limit, fairness or compression at its own line.
func (c *checker) flowControl(filled *broker.QueueSettings, at ...any) {
	to := func(key string) []any { return append(slices.Clone(at), key) }
	c.refuse(model.CheckRateLimit(filled), to("rate_limit")...)
	c.refuse(model.CheckFairness(filled), to("fairness")...)
	c.oneOf(filled.Compression, []string{"none", model.CompressionZstd}, to("compression")...)
	c.refuse(model.CheckCompression(filled), to("compression")...)
}
