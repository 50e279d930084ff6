package registry

import (
	"context"
	"fmt"
	"sync/atomic"

	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/credentials"
)

// login looks up the credentials that docker login has stored. A failed lookup falls back to anonymous access, which public repositories allow.
type login struct {
	failure atomic.Pointer[error]
}

// credential implements auth.CredentialFunc.
func (l *login) credential(ctx context.Context, host string) (auth.Credential, error) {
	found := auth.EmptyCredential
	store, err := credentials.NewStoreFromDocker(credentials.StoreOptions{})
	if err == nil {
		found, err = credentials.Credential(store)(ctx, host)
	}
	if err != nil {
		l.failure.Store(&err)
		return auth.EmptyCredential, nil
	}
	return found, nil
}

// remedy says what to do after a registry has denied access.
func (l *login) remedy(host string) string {
	text := fmt.Sprintf("log in with docker login %s, or oras login %[1]s", host)
	if err := l.failure.Load(); err != nil {
		text += fmt.Sprintf(" (the stored credentials cannot be read: %v)", *err)
	}
	return text
}
