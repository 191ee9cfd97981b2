package oidc

import (
	"context"
	"crypto/rsa"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/services/service"
	"redhen/raftnode/fsm/circlestate"
)

// An access or refresh token has the form SERVICE_NAME.TICKET~LOGIN, and no box stores it. TICKET is
// a scoped ticket, so the token ends with the user's browser session. The ticket's signature also
// covers LOGIN and the rest of [Provider.ticketScope], so the token ends when any of that changes.
//
// Below format level 4 there are only access tokens, which have the form SERVICE_NAME.TICKET.

// tokenKind is either accessToken or refreshToken.
type tokenKind struct {
	name     string
	lifetime time.Duration
}

var (
	accessToken  = tokenKind{"access", AccessTokenLifetime}
	refreshToken = tokenKind{"refresh", RefreshTokenLifetime}
)

// login is the content of the tokens that stem from one authorization code.
type login struct {
	// ID is revoked like the ID of a browser session. It is zero below format level 4.
	ID             uint32
	Generation     uint32 // the number of refreshes so far
	AuthTime       uint32 // Unix time in seconds; zero if unknown
	AudienceChange uint64 // the last change of the service's audience
	Scopes         scopeSet
}

// newLoginID returns a random ID that no browser session can have.
func newLoginID() uint32 { return 1<<31 | rand.Uint32() }

// level3TicketScope returns the scope of the ticket in an access token below format level 4.
func level3TicketScope(s service.Service) string {
	return fmt.Sprintf("oidc userinfo %d", uint64(s.ID))
}

// ticketScope returns the scope of the ticket in a token. It names the signing key, because the
// circle replaces that key after a theft or a split.
func (p *Provider) ticketScope(kind tokenKind, s service.Service, key *rsa.PrivateKey, l login) string {
	_, lastRemoval := p.accessHistories(s)
	return fmt.Sprintf("oidc %s %d %x %t %d %s %s", kind.name, uint64(s.ID), s.ClientSecretHash, s.IsPublicClient, lastRemoval, keyID(key), l.encode())
}

func (l login) encode() string {
	b, _ := binary.Append(nil, binary.BigEndian, l) // fails only for a type of variable size
	return base64.RawURLEncoding.EncodeToString(b)
}

func decodeLogin(text string) (l login, ok bool) {
	b, _ := base64.RawURLEncoding.DecodeString(text)
	_, err := binary.Decode(b, binary.BigEndian, &l)
	return l, err == nil && l.encode() == text
}

func (p *Provider) accessHistories(s service.Service) (audience circlestate.ChangeHistory, lastRemoval uint64) {
	audience = circlestate.ChangeHistory{0}
	circlestate.Inspect(p.cfg.ViewCircleState, func(v circlestate.View) { // on error, no token matches
		audience, lastRemoval = v.AccessHistories(s.ID)
	})
	return audience, lastRemoval
}

func (p *Provider) issueToken(kind tokenKind, s service.Service, key *rsa.PrivateKey, user account.Session, l login) (string, error) {
	audience, _ := p.accessHistories(s)
	l.AudienceChange = audience[len(audience)-1]
	ticket, err := p.cfg.Authenticator.IssueScopedTicket(user, p.ticketScope(kind, s, key, l))
	return s.Name + "." + ticket + "~" + l.encode(), err
}

// verifyToken returns the user and the login of a token that was issued to s. The error matches
// [account.ErrInvalidSession] if the token is malformed, expired or revoked.
func (p *Provider) verifyToken(kind tokenKind, s service.Service, token string) (user account.Session, l login, err error) {
	ticket, encoded, hasLogin := strings.Cut(strings.TrimPrefix(token, s.Name+"."), "~")
	if !hasLogin && kind == accessToken {
		user, err = p.verifyTicket(s, ticket, level3TicketScope(s), kind.lifetime)
		return user, login{Scopes: parseScopes(s, "")}, err
	}
	l, ok := decodeLogin(encoded)
	key, err := p.readKey()
	if !ok || errors.Is(err, errNoKey) {
		return user, l, account.ErrInvalidSession
	}
	if err != nil {
		return user, l, err
	}
	if user, err = p.verifyTicket(s, ticket, p.ticketScope(kind, s, key, l), kind.lifetime); err != nil {
		return user, l, err
	}
	return user, l, p.checkLogin(s, user, l)
}

func (p *Provider) verifyTicket(s service.Service, ticket, scope string, lifetime time.Duration) (account.Session, error) {
	user, err := p.cfg.Authenticator.VerifyScopedTicket(ticket, scope, lifetime)
	if err == nil && !s.IsVisibleTo(user.Account) {
		err = account.ErrInvalidSession
	}
	return user, err
}

// checkLogin returns [account.ErrInvalidSession] if a login was revoked, or if its user may have been
// without access for a time. It takes two changes of the audience to remove and restore that access.
func (p *Provider) checkLogin(s service.Service, user account.Session, l login) error {
	audience, _ := p.accessHistories(s)
	keptAccess := s.HasEditor(user.Account) || slices.Contains(audience[max(0, len(audience)-2):], l.AudienceChange)
	return p.cfg.ViewCircleState(func(v circlestate.View) error {
		if !keptAccess || p.cfg.Revocations.IsRevoked(v, user.Account, l.ID, user.Issued) {
			return account.ErrInvalidSession
		}
		return nil
	})
}

// revokeLogin ends all tokens of a login: at this box at once, and at the others as soon as the
// circle can commit a change.
func (p *Provider) revokeLogin(ctx context.Context, user account.Session, l login) {
	p.cfg.Revocations.Revoke(ctx, user.Account, l.ID, p.cfg.Now())
}
