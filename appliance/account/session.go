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

// How long sessions live.
const (
	// SessionLifetime is the longest time from issue to end.
	SessionLifetime = revocation.MaxTokenLifetime
	// sessionRenewalAge is the age at which a session should be replaced by a fresh one.
	sessionRenewalAge = 7 * 24 * time.Hour
	// lostBoxGracePeriod is how long the sessions that a burnt box issued stay good, so that
	// nobody is logged out by a fire before the others renewed them.
	lostBoxGracePeriod = 7 * 24 * time.Hour
	// maxClockSkew is how far the clock of another box may be ahead.
	maxClockSkew = 24 * time.Hour

	sessionSignaturePurpose = "redhen session"
	maxTokenLen             = 1024
)

// Session is a verified session.
type Session struct {
	Account   ident.AccountID
	LoginName string
	// IssuingBox issued it.
	IssuingBox ident.BoxID
	// Host is the one host name at which a browser may show it; empty: it is not a browser's.
	Host            string
	Issued, Expires time.Time
	// NeedsRenewal says that the caller should issue a fresh token now (see Renew).
	NeedsRenewal bool
	// KnownBrowserToken comes with a new token. It opens nothing, and tells any box later that the account
	// was logged in where it is kept; see WithKnownBrowserTokens.
	KnownBrowserToken string

	id uint32
}

// sessionClaims is what the issuing box signs.
type sessionClaims struct {
	Account    ident.AccountID `cbor:"1,keyasint"`
	Epoch      uint64          `cbor:"2,keyasint"`
	IssuingBox ident.BoxID     `cbor:"3,keyasint"`
	Issued     int64           `cbor:"4,keyasint"`
	Expires    int64           `cbor:"5,keyasint"`
	Host       string          `cbor:"6,keyasint,omitempty"`
}

// startSession signs the first token of a new session.
func (a *Authenticator) startSession(user circlestate.Account) (string, Session) {
	a.cfg.OnUserActivity(user.ID)
	return a.issueToken(user, "", a.newSessionID(user.ID))
}

// issueToken signs a token for an account as it is now.
func (a *Authenticator) issueToken(user circlestate.Account, host string, sessionID uint32) (string, Session) {
	now := a.cfg.CircleTime()
	c := sessionClaims{
		Account: user.ID, Epoch: user.SessionEpoch, IssuingBox: a.cfg.Key.BoxID(),
		Issued: now.UnixMilli(), Expires: now.Add(SessionLifetime).UnixMilli() - int64(sessionID), Host: host,
	}
	s := c.toSession(user.Name)
	s.KnownBrowserToken = signClaims(a.cfg.Key, knownBrowserSignaturePurpose, c)
	return encodeToken(a.cfg.Key, c), s
}

// MaxAge is how long a browser may keep the session once it has it, in seconds: a length of
// time, since the clock of a box may be years behind the browser's.
func (s Session) MaxAge() int { return int(SessionLifetime / time.Second) }

func (c sessionClaims) toSession(name string) Session {
	return Session{Account: c.Account, LoginName: name, IssuingBox: c.IssuingBox, Host: c.Host, Issued: time.UnixMilli(c.Issued), Expires: time.UnixMilli(c.Expires), id: c.sessionID()}
}

// encodeToken returns the base64 (URL alphabet, no padding) of claims ‖ signature.
func encodeToken(key ident.Key, c sessionClaims) string {
	return signClaims(key, sessionSignaturePurpose, c)
}

func signClaims(key ident.Key, purpose string, c sessionClaims) string {
	b := wire.MustMarshal(c)
	return base64.RawURLEncoding.EncodeToString(append(b, key.Sign(purpose, b)...))
}

// decodeToken reads a token and verifies that the box it names has signed it.
func decodeToken(token string) (sessionClaims, error) {
	return decodeSignedClaims(sessionSignaturePurpose, token)
}

func decodeSignedClaims(purpose, token string) (c sessionClaims, err error) {
	if len(token) > maxTokenLen {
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

// IssueSession gives a session to an account whose person proved otherwise who they are,
// such as by presence at the box.
func (a *Authenticator) IssueSession(id ident.AccountID) (string, Session, error) {
	a.cfg.OnUserActivity(id)
	return a.issueTokenByID(id, "", a.newSessionID(id))
}

func (a *Authenticator) issueTokenByID(id ident.AccountID, host string, sessionID uint32) (string, Session, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return "", Session{}, err
	}
	token, s := a.issueToken(user, host, sessionID)
	return token, s, nil
}

// maxHostNameLen bounds a host name, in bytes (RFC 1035 §2.3.4).
const maxHostNameLen = 253

// BindSessionToHost gives a session for a browser, which may show it at one host name alone, for one
// that holds.
func (a *Authenticator) BindSessionToHost(token, host string) (string, Session, error) {
	s, err := a.VerifySession(token)
	if err != nil {
		return "", Session{}, err
	}
	if host == "" || len(host) > maxHostNameLen {
		return "", Session{}, fmt.Errorf("%w: no host name", ErrInvalidSession)
	}
	return a.issueTokenByID(s.Account, host, s.id)
}

// VerifySession checks a token by the directory at this box alone. The errors wrap
// ErrInvalidSession, or are the directory's.
func (a *Authenticator) VerifySession(token string) (Session, error) {
	c, err := decodeToken(token)
	if err != nil {
		return Session{}, err
	}
	return a.verifyClaims(c)
}

// verifyClaims checks claims that their box has signed.
func (a *Authenticator) verifyClaims(c sessionClaims) (Session, error) {
	var user circlestate.Account
	var ok, loggedOut bool
	var box roster.Box
	err := a.readCircleState(func(v circlestate.View) {
		user, ok = v.Account(c.Account)
		box, _ = v.Roster().Box(c.IssuingBox)
		loggedOut = a.cfg.Revocations.IsRevoked(v, c.Account, c.sessionID(), time.UnixMilli(c.Issued))
	})
	if err != nil {
		return Session{}, err
	}
	now := a.cfg.CircleTime()
	misdated := !c.isValidAt(now) && c.IssuingBox == a.cfg.Key.BoxID() && c.isValidAt(a.cfg.Now()) // before friends told the date
	switch {
	case !ok || user.Removed || user.SessionEpoch != c.Epoch:
		return Session{}, fmt.Errorf("%w: revoked", ErrInvalidSession)
	case loggedOut:
		return Session{}, fmt.Errorf("%w: logged out", ErrInvalidSession)
	case !c.isValidAt(now) && !misdated:
		return Session{}, fmt.Errorf("%w: expired", ErrInvalidSession)
	case !a.isTrustedIssuer(box, c, now):
		return Session{}, fmt.Errorf("%w: issued by a box that may not", ErrInvalidSession)
	}
	s := c.toSession(user.Name)
	s.NeedsRenewal = misdated || now.Sub(s.Issued) > sessionRenewalAge || box.Status != roster.StatusActive
	return s, nil
}

func (c sessionClaims) isValidAt(now time.Time) bool {
	issued, expires := time.UnixMilli(c.Issued), time.UnixMilli(c.Expires)
	return now.Before(expires) && expires.Sub(issued) <= SessionLifetime && issued.Before(now.Add(maxClockSkew))
}

// isTrustedIssuer says whether the box's word still counts. A burnt box's does for a
// while, for what it signed before. A retired box left with its keeper, who could
// sign anything under an old date, and a stolen one is in wrong hands: never. One that has parted, or
// was called stolen, believes itself, so that nobody is locked out at home: who has its key has its disk.
func (a *Authenticator) isTrustedIssuer(box roster.Box, c sessionClaims, now time.Time) bool {
	if box.ID == "" { // a box that has lost its key signs with one that it alone knows
		return c.IssuingBox == a.cfg.Key.BoxID()
	}
	switch box.Status {
	case roster.StatusActive:
		return true
	case roster.StatusSplitOff, roster.StatusStolen:
		return box.ID == a.cfg.Key.BoxID()
	case roster.StatusLost:
		return c.Issued < box.Until && now.Before(time.UnixMilli(box.Until).Add(lostBoxGracePeriod))
	}
	return false
}

// RenewSession verifies a token and gives a fresh one for it, signed by this box.
func (a *Authenticator) RenewSession(token string) (string, Session, error) {
	s, err := a.VerifySession(token)
	if err != nil {
		return "", Session{}, err
	}
	return a.issueTokenByID(s.Account, s.Host, s.id)
}
