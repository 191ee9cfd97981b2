package oidc

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/service"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Claims describes a user in the ID token and at the userinfo endpoint.
type Claims struct {
	Subject  ident.AccountID `json:"sub"`
	Username string          `json:"preferred_username"`
	Name     string          `json:"name"`
	// Email is ACCOUNT_ID@CIRCLE and receives no mail. Programs link accounts by email address, so it
	// must not contain the login name, which can pass to another person.
	Email         string   `json:"email"`
	EmailVerified bool     `json:"email_verified"`
	Groups        []string `json:"groups"`
}

// idTokenClaims is the payload of an ID token (OpenID Connect Core §2).
type idTokenClaims struct {
	Claims
	Issuer   string `json:"iss"`
	Audience string `json:"aud"`
	IssuedAt int64  `json:"iat"`
	Expires  int64  `json:"exp"`
	AuthTime int64  `json:"auth_time,omitempty"`
	Nonce    string `json:"nonce,omitempty"`
}

func (p *Provider) newIDTokenClaims(client service.Service, g grant, user Claims) idTokenClaims {
	now := p.cfg.Now()
	return idTokenClaims{
		Claims: user, Issuer: p.cfg.Issuer(), Audience: client.Name, Nonce: g.nonce,
		IssuedAt: now.Unix(), Expires: now.Add(IDTokenLifetime).Unix(), AuthTime: max(g.authTime.Unix(), 0),
	}
}

// accessTokenScope returns the scope of the ticket in an access token, which has the form
// SERVICE_NAME.TICKET. The ticket opens nothing but the userinfo endpoint.
func accessTokenScope(s service.Service) string { return fmt.Sprintf("oidc userinfo %d", uint64(s.ID)) }

// claimsForTicket returns the user of an access token's ticket and the ticket's expiry. The error
// matches [account.ErrInvalidSession] if the user has logged out or may no longer use the service.
func (p *Provider) claimsForTicket(s service.Service, ticket string) (c Claims, expires time.Time, err error) {
	session, err := p.cfg.Authenticator.VerifyScopedTicket(ticket, accessTokenScope(s), AccessTokenLifetime)
	if err != nil {
		return c, expires, err
	}
	if !s.IsVisibleTo(session.Account) {
		return c, expires, account.ErrInvalidSession
	}
	c, err = p.Claims(s, session.Account)
	return c, session.Issued.Add(AccessTokenLifetime), err
}

// Claims returns all that a service may learn about a user. It does not check the user's access.
func (p *Provider) Claims(s service.Service, id ident.AccountID) (Claims, error) {
	issuer, err := url.Parse(p.cfg.Issuer())
	if err != nil {
		return Claims{}, err
	}
	c := Claims{Subject: id, Email: string(id) + "@" + issuer.Hostname(), EmailVerified: true, Groups: []string{}}
	if s.HasEditor(id) {
		c.Groups = append(c.Groups, "managers")
	}
	err = p.cfg.ViewCircleState(func(v circlestate.View) error {
		user, _ := v.Account(id)
		c.Username, c.Name = user.LoginName, account.FullName(user)
		if slices.ContainsFunc(v.Roster().ActiveBoxes(), func(b roster.Box) bool { return b.KeeperID == id }) {
			c.Groups = append(c.Groups, "keepers")
		}
		return nil
	})
	return c, err
}

func (p *Provider) handleUserInfo(w http.ResponseWriter, r *http.Request) error {
	name, ticket, _ := strings.Cut(bearerToken(w, r), ".")
	var user Claims
	s, err := p.cfg.Services.ByName(name)
	if err == nil {
		user, _, err = p.claimsForTicket(s, ticket)
	}
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, account.ErrInvalidSession) {
		return &Error{"invalid_token", "The access token is missing, expired or revoked."}
	}
	if err == nil {
		writeJSON(w, http.StatusOK, user)
	}
	return err
}

// bearerToken returns the access token in the header or the body (RFC 6750 §2.1 and §2.2), or "".
func bearerToken(w http.ResponseWriter, r *http.Request) string {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return token
	}
	params, _ := readForm(w, r) // a request without a valid form has no token
	return params.Get("access_token")
}
