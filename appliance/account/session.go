package account

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"time"

	"redhen/appliance/account/revocation"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Lifetimes and limits of sessions.
const (
	// SessionLifetime is the longest time from the issue of a token to its expiry.
	SessionLifetime = revocation.MaxTokenLifetime
	// sessionRenewalAge is the age at which a session token should be replaced with a new one.
	sessionRenewalAge = 7 * 24 * time.Hour
	// maxClockSkew is how far the clock of another box may be ahead.
	maxClockSkew = 24 * time.Hour

	sessionSignaturePurpose = "redhen session"
	maxSessionTokenLen      = 1024
)

// Session is a verified session.
type Session struct {
	Account   ident.AccountID
	LoginName string
	// IssuingBox is the box that issued the token.
	IssuingBox ident.BoxID
	// BoundHostName is the only host name at which a browser may present the token. It is empty if the
	// session is not for a browser.
	BoundHostName   string
	Issued, Expires time.Time
	// NeedsRenewal means that the caller should replace the token now. See
	// [Authenticator.RenewSession].
	NeedsRenewal bool
	// KnownBrowserToken is set only together with a new token. It grants no access. It later proves
	// to any box that the account has logged in on the browser that stores it. See
	// WithKnownBrowserTokens.
	KnownBrowserToken string

	id uint32
}

// sessionClaims is the content of a session token, which the issuing box signs.
type sessionClaims struct {
	Account      ident.AccountID `cbor:"1,keyasint"`
	SessionEpoch uint64          `cbor:"2,keyasint"`
	IssuingBox   ident.BoxID     `cbor:"3,keyasint"`
	Issued       int64           `cbor:"4,keyasint"`
	Expires      int64           `cbor:"5,keyasint"`
	Host         string          `cbor:"6,keyasint,omitempty"`
}

// startSession signs the first token of a new session.
func (a *Authenticator) startSession(user circlestate.Account) (string, Session) {
	a.cfg.OnUserActivity(user.ID)
	return a.issueToken(user, "", a.newSessionID(user.ID))
}

// issueToken signs a session token for user that is valid until it expires or the account's
// SessionEpoch increases. If host is not empty, a browser may present the token only at that host
// name.
func (a *Authenticator) issueToken(user circlestate.Account, host string, sessionID uint32) (string, Session) {
	now := a.cfg.CircleTime()
	c := sessionClaims{
		Account: user.ID, SessionEpoch: user.SessionEpoch, IssuingBox: a.cfg.BoxKey.BoxID(),
		Issued: now.UnixMilli(), Expires: now.Add(SessionLifetime).UnixMilli() - int64(sessionID), Host: host,
	}
	s := c.toSession(user.LoginName)
	s.KnownBrowserToken = signClaims(a.cfg.BoxKey, knownBrowserSignaturePurpose, c)
	return encodeToken(a.cfg.BoxKey, c), s
}

// ID returns the number that distinguishes the session from the other sessions of its account. It
// is not secret, and stays the same when the session is renewed.
func (s Session) ID() uint32 { return s.id }

// MaxAge returns how many seconds a browser may keep the session cookie after receiving it. The
// value is a duration rather than a date, because the clock of a box may be years behind the
// browser's.
func (s Session) MaxAge() int { return int(SessionLifetime / time.Second) }

func (c sessionClaims) toSession(name string) Session {
	return Session{Account: c.Account, LoginName: name, IssuingBox: c.IssuingBox, BoundHostName: c.Host, Issued: time.UnixMilli(c.Issued), Expires: time.UnixMilli(c.Expires), id: c.sessionID()}
}

// encodeToken returns the claims followed by their signature, in base64 with the URL alphabet and
// no padding.
func encodeToken(key ident.Key, c sessionClaims) string {
	return signClaims(key, sessionSignaturePurpose, c)
}

func signClaims(key ident.Key, purpose string, c sessionClaims) string {
	b := wire.MustMarshal(c)
	return base64.RawURLEncoding.EncodeToString(append(b, key.Sign(purpose, b)...))
}

// decodeToken decodes a token and verifies that the box which it names has signed it.
func decodeToken(token string) (sessionClaims, error) {
	return decodeSignedClaims(sessionSignaturePurpose, token)
}

func decodeSignedClaims(purpose, token string) (c sessionClaims, err error) {
	if len(token) > maxSessionTokenLen {
		return c, ErrInvalidSession
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(token)
	if err != nil || len(b) <= ed25519.SignatureSize {
		return c, ErrInvalidSession
	}
	sigStart := len(b) - ed25519.SignatureSize
	if err := wire.Unmarshal(b[:sigStart], &c); err != nil {
		return c, fmt.Errorf("%w: %v", ErrInvalidSession, err)
	}
	if !ident.Verify(c.IssuingBox.PublicKey(), purpose, b[:sigStart], b[sigStart:]) {
		return c, fmt.Errorf("%w: signature does not verify", ErrInvalidSession)
	}
	return c, nil
}

// IssueSession issues a session for an account whose user has proved their identity in another way,
// such as by physical presence at the box.
func (a *Authenticator) IssueSession(id ident.AccountID) (string, Session, error) {
	a.cfg.OnUserActivity(id)
	return a.issueTokenForAccountID(id, "", a.newSessionID(id))
}

func (a *Authenticator) issueTokenForAccountID(id ident.AccountID, host string, sessionID uint32) (string, Session, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return "", Session{}, err
	}
	token, s := a.issueToken(user, host, sessionID)
	return token, s, nil
}

// maxHostNameLen is the maximum length of a host name, in bytes (RFC 1035 §2.3.4).
const maxHostNameLen = 253

// BindSessionToHost verifies a token and returns a token for the same session that a browser may
// present only at the given host name.
func (a *Authenticator) BindSessionToHost(token, host string) (string, Session, error) {
	s, err := a.VerifySession(token)
	if err != nil {
		return "", Session{}, err
	}
	if host == "" || len(host) > maxHostNameLen {
		return "", Session{}, fmt.Errorf("%w: no host name", ErrInvalidSession)
	}
	return a.issueTokenForAccountID(s.Account, host, s.id)
}

// VerifySession verifies a token using only this box's circle state. The error wraps
// ErrInvalidSession, or is an error from reading the circle state.
func (a *Authenticator) VerifySession(token string) (Session, error) {
	c, err := decodeToken(token)
	if err != nil {
		return Session{}, err
	}
	return a.verifyClaims(c)
}

// verifyClaims checks claims whose signature has already been verified.
func (a *Authenticator) verifyClaims(c sessionClaims) (Session, error) {
	var user circlestate.Account
	var ok, loggedOut bool
	var box roster.Box
	var password circlestate.CredentialOrigin
	err := a.readCircleState(func(v circlestate.View) {
		user, ok = v.Account(c.Account)
		box, _ = v.Roster().Box(c.IssuingBox)
		if box.Status == roster.StatusLost {
			password, _ = v.CredentialOrigin(circlestate.CredentialRef{Kind: circlestate.CredPassword, Account: c.Account})
		}
		loggedOut = a.cfg.SessionRevocations.IsRevoked(v, c.Account, c.sessionID(), time.UnixMilli(c.Issued))
	})
	if err != nil {
		return Session{}, err
	}
	now := a.cfg.CircleTime()
	misdated := !c.isValidAt(now) && c.IssuingBox == a.cfg.BoxKey.BoxID() && c.isValidAt(a.cfg.Now()) // this box issued the token by its own wrong clock, before it learned the time from its peers
	switch {
	case !ok || user.IsRemoved || user.SessionEpoch != c.SessionEpoch:
		return Session{}, fmt.Errorf("%w: revoked", ErrInvalidSession)
	case box.Status == roster.StatusLost && password.RosterLenAtCreation >= box.StatusRevision:
		// After a restore, a new password can repeat a SessionEpoch that only the lost box had reached.
		return Session{}, fmt.Errorf("%w: older than the password", ErrInvalidSession)
	case loggedOut:
		return Session{}, fmt.Errorf("%w: logged out", ErrInvalidSession)
	case !c.isValidAt(now) && !misdated:
		return Session{}, fmt.Errorf("%w: expired", ErrInvalidSession)
	case !a.isTrustedIssuer(box, c, now):
		return Session{}, fmt.Errorf("%w: issued by an untrusted box", ErrInvalidSession)
	}
	s := c.toSession(user.LoginName)
	s.NeedsRenewal = misdated || now.Sub(s.Issued) > sessionRenewalAge || box.Status != roster.StatusActive
	return s, nil
}

func (c sessionClaims) isValidAt(now time.Time) bool {
	issued, expires := time.UnixMilli(c.Issued), time.UnixMilli(c.Expires)
	return now.Before(expires) && expires.Sub(issued) <= SessionLifetime && issued.Before(now.Add(maxClockSkew))
}

// isTrustedIssuer reports whether tokens that the box has signed are still accepted. An active box
// is always trusted.
//
//   - A box that was declared lost is trusted for a grace period, for the tokens that it signed
//     before the loss.
//   - A retired box is never trusted. It left with its keeper, who could sign anything with an old
//     date.
//   - A box that was reported stolen or has split from the circle is trusted only by itself. A
//     stolen box is in the wrong hands. It trusts itself so that nobody is locked out at home, and
//     whoever has its key has its disk anyway.
func (a *Authenticator) isTrustedIssuer(box roster.Box, c sessionClaims, now time.Time) bool {
	if box.ID == "" { // a box that has lost its key signs with a temporary key that only it knows
		return c.IssuingBox == a.cfg.BoxKey.BoxID()
	}
	switch box.Status {
	case roster.StatusActive:
		return true
	case roster.StatusSplitOff, roster.StatusStolen:
		return box.ID == a.cfg.BoxKey.BoxID()
	case roster.StatusLost:
		return c.Issued < box.LeftAt && circlestate.IsInGracePeriod(box, now)
	}
	return false
}

// RenewSession verifies a token and returns a new token for the same session, signed by this box.
func (a *Authenticator) RenewSession(token string) (string, Session, error) {
	s, err := a.VerifySession(token)
	if err != nil {
		return "", Session{}, err
	}
	return a.issueTokenForAccountID(s.Account, s.BoundHostName, s.id)
}
