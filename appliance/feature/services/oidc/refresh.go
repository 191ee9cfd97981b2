package oidc

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"

	"redhen/appliance/account"
	"redhen/appliance/feature/services/service"
)

// refresh exchanges a refresh token for new tokens (RFC 6749 §6). A client with a secret may use a
// token several times, because the secret already binds the token to it (RFC 9700 §4.14.2).
func (p *Provider) refresh(ctx context.Context, w http.ResponseWriter, client service.Service, params url.Values) error {
	user, l, err := p.verifyToken(refreshToken, client, params.Get("refresh_token"))
	if errors.Is(err, account.ErrInvalidSession) {
		return invalidGrant("The refresh token is unknown, expired or revoked.")
	}
	if err != nil {
		return err
	}
	scopes := parseScopes(client, cmp.Or(params.Get("scope"), l.Scopes.String()))
	if scopes&^(l.Scopes|scopeOfflineAccess) != 0 {
		return &Error{"invalid_scope", "The scope exceeds that of the login."}
	}
	if client.IsPublicClient && !p.rotate(ctx, tokenUse{user.Account, l.ID, l.Generation, p.cfg.Now().Unix()}) {
		p.revokeLogin(ctx, user, l)
		return invalidGrant("The refresh token has been used before. Log in again.")
	}
	l.Generation++
	return p.writeTokens(ctx, w, client, user, l, scopes, "")
}

// handleRevoke ends the login that an access or refresh token belongs to (RFC 7009).
func (p *Provider) handleRevoke(w http.ResponseWriter, r *http.Request) error {
	client, params, err := p.authenticateClient(w, r)
	if err != nil {
		return err
	}
	if params.Get("token") == "" {
		return invalidRequest("The token is missing.")
	}
	user, l, err := p.verifyToken(refreshToken, client, params.Get("token"))
	if errors.Is(err, account.ErrInvalidSession) {
		user, l, err = p.verifyToken(accessToken, client, params.Get("token"))
	}
	switch {
	case errors.Is(err, account.ErrInvalidSession): // an invalid token is no error (§2.2)
	case err != nil:
		return err
	case l.ID == 0:
		return &Error{"unsupported_token_type", "This token cannot be revoked. It expires within an hour."}
	default:
		p.revokeLogin(r.Context(), user, l)
	}
	writeJSON(w, http.StatusOK, struct{}{})
	return nil
}
