package model

import (
	"cmp"
	"time"
)

// MaxAccessTokens is how many access tokens a namespace may have, including expired ones that were not revoked.
const MaxAccessTokens = 1000

// AccessToken is the stored form of a bearer token. The broker never sees the secret and does not interpret roles or scopes.
type AccessToken struct {
	Name      string    `json:"name"`
	SHA256    string    `json:"sha256"` // of the secret, in hex
	Role      string    `json:"role"`
	Scopes    []string  `json:"scopes,omitempty"`
	CreatedAt time.Time `json:"created_at"`
	CreatedBy string    `json:"created_by"`
	ExpiresAt time.Time `json:"expires_at,omitzero"` // by the broker's clock; zero: never

	WeakerRoles map[string][]string `json:"weaker_roles,omitempty"` // of a login: the wider scopes of other roles
	OfToken     string              `json:"of_token,omitempty"`     // of a login with a token: the SHA-256 of that secret, whose rights it has

	// Plugins limits the role deploy.
	Plugins []string `json:"plugins,omitempty"`

	// Only a token that was rotated has these.
	FirstID   string          `json:"first_id,omitempty"` // see ID
	RotatedAt time.Time       `json:"rotated_at,omitzero"`
	Earlier   []EarlierSecret `json:"earlier,omitempty"`
}

// EarlierSecret is a secret that a rotation has replaced.
type EarlierSecret struct {
	SHA256    string    `json:"sha256"`
	ExpiresAt time.Time `json:"expires_at"` // the end of its overlap
}

// ID identifies t in the jobs that it starts. A rotation keeps it, and a new token of the same name has another.
func (t *AccessToken) ID() string { return cmp.Or(t.FirstID, t.SHA256[:min(len(t.SHA256), 16)]) }

// AccessTokenSet is the tokens of a namespace at one moment.
type AccessTokenSet struct {
	Tokens   []AccessToken // sorted by name
	Revision string        // changes whenever a token is created, changed or revoked
	Now      time.Time     // the broker's clock
}

// Expired reports whether t has expired at now, which should be the broker's clock.
func (t *AccessToken) Expired(now time.Time) bool {
	return !t.ExpiresAt.IsZero() && !now.Before(t.ExpiresAt)
}
