package openid

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"parley/internal/config/sso"
)

func (p *Provider) userInfo(ctx context.Context, d *discovery, tokens *oauth2.Token, idToken sso.Claims) (claims sso.Claims, err error) {
	if d.provider.UserInfoEndpoint() == "" {
		return nil, nil
	}
	body, err := p.fetchUserInfo(ctx, d, tokens)
	if err == nil {
		err = json.Unmarshal(body, &claims)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: the ID token lacks groups or a verified address, and UserInfo failed: %w", ErrProvider, err)
	}
	if subject, _ := claims["sub"].(string); subject != idToken["sub"] {
		return nil, rejected("UserInfo is about another person than the ID token")
	}
	return claims, nil
}

// fetchUserInfo returns JSON. go-oidc's UserInfo rejects the whole response for one claim of an unusual type, such as a null email_verified.
func (p *Provider) fetchUserInfo(ctx context.Context, d *discovery, tokens *oauth2.Token) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.provider.UserInfoEndpoint(), nil)
	if err != nil {
		return nil, err
	}
	tokens.SetAuthHeader(request)
	response, err := p.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body) // the transport bounds it
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %.500s", response.Status, body)
	}
	if mediaType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type")); mediaType == "application/jwt" {
		return oidc.NewRemoteKeySet(ctx, d.KeysURL).VerifySignature(ctx, string(body))
	}
	return body, nil
}
