package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/feature/service"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

const maxTokenResponseBytes = 64 << 10

func invalidGrant(description string) *Error { return &Error{"invalid_grant", description} }

// handleToken redeems a code, or forwards the request to the box that issued the code.
func (p *Provider) handleToken(w http.ResponseWriter, r *http.Request) error {
	client, params, err := p.readTokenRequest(w, r)
	if err != nil {
		return err
	}
	if box := issuingBox(params.Get("code")); p.isPeer(box) {
		return p.forward(r.Context(), w, box, params)
	}
	return p.redeem(r.Context(), w, client, params)
}

// ServeForwardedToken answers a token request that another box has forwarded.
func (p *Provider) ServeForwardedToken(w http.ResponseWriter, r *http.Request) {
	client, params, err := p.readTokenRequest(w, r)
	if err == nil {
		err = p.redeem(r.Context(), w, client, params)
	}
	if err != nil {
		p.writeError(w, err)
	}
}

// readTokenRequest authenticates the client. The returned parameters include its credentials.
func (p *Provider) readTokenRequest(w http.ResponseWriter, r *http.Request) (client service.Service, params url.Values, err error) {
	if params, err = readForm(w, r); err != nil {
		return client, nil, err
	}
	if err := mergeBasicAuth(r, params); err != nil {
		return client, nil, err
	}
	client, err = p.cfg.Services.ByName(params.Get("client_id"))
	switch {
	case err != nil && !errors.Is(err, space.ErrNotFound):
	case err != nil || !client.MatchesClientSecret(params.Get("client_secret")):
		err = &Error{"invalid_client", "The client ID or the client secret is wrong."}
	case params.Get("grant_type") != "" && params.Get("grant_type") != "authorization_code":
		err = &Error{"unsupported_grant_type", "The grant_type must be authorization_code."}
	case params.Get("grant_type") == "" || params.Get("code") == "" || params.Get("redirect_uri") == "":
		err = invalidRequest("The grant_type, code and redirect_uri are required.")
	}
	return client, params, err
}

// mergeBasicAuth copies the client's credentials from the Authorization header into params. They are
// URL-encoded in the header (RFC 6749 §2.3.1).
func mergeBasicAuth(r *http.Request, params url.Values) error {
	id, secret, ok := r.BasicAuth()
	if !ok {
		return nil
	}
	for name, encoded := range map[string]string{"client_id": id, "client_secret": secret} {
		value, _ := url.QueryUnescape(encoded) // on error the value is empty, and authentication fails
		if inForm := params.Get(name); inForm != "" && inForm != value {
			return invalidRequest("The header and the body contain different client credentials.")
		}
		params.Set(name, value)
	}
	return nil
}

func (p *Provider) isPeer(box ident.BoxID) (isActive bool) {
	_ = p.cfg.ViewCircleState(func(v circlestate.View) error { // without a circle there are no peers
		isActive = v.Roster().IsActive(box)
		return nil
	})
	return isActive && box != p.cfg.Box
}

func (p *Provider) forward(ctx context.Context, w http.ResponseWriter, box ident.BoxID, params url.Values) error {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout) // the other box may wait for the signing key
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://box"+TokenPath, strings.NewReader(params.Encode()))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", formContentType)
	resp, err := p.cfg.PeerTransport(box).RoundTrip(req)
	if err != nil {
		return invalidGrant("The box that issued the code is unreachable. Log in again.")
	}
	defer resp.Body.Close()
	var body json.RawMessage
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxTokenResponseBytes)).Decode(&body); err != nil {
		return err
	}
	w.Header()["Www-Authenticate"] = resp.Header.Values("WWW-Authenticate")
	writeJSON(w, resp.StatusCode, body)
	return nil
}

// redeem exchanges a code for tokens. The client's first attempt uses up the code, even if it fails.
func (p *Provider) redeem(ctx context.Context, w http.ResponseWriter, client service.Service, params url.Values) error {
	g, ok := p.codes.take(params.Get("code"), client.ID)
	switch {
	case !ok:
		return invalidGrant("The code is unknown, expired or already used.")
	case params.Get("redirect_uri") != g.redirectURI:
		return invalidGrant("The redirect_uri differs from that of the authorization request.")
	case !g.matchesVerifier(params.Get("code_verifier")):
		return invalidGrant("The code_verifier does not match the code_challenge.")
	}
	user, expires, err := p.claimsForTicket(client, g.ticket)
	if errors.Is(err, account.ErrInvalidSession) {
		return invalidGrant("The user has logged out or may no longer use the service.")
	}
	if err != nil {
		return err
	}
	idToken, err := p.signJWT(ctx, p.newIDTokenClaims(client, g, user))
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, map[string]any{
		"id_token":     idToken,
		"access_token": client.Name + "." + g.ticket,
		"token_type":   "Bearer",
		"expires_in":   int(expires.Sub(p.cfg.Now()).Seconds()),
		"scope":        strings.Join(supportedScopes(), " "),
	})
	return nil
}
