package account

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/webauthn"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// ErrInvalidPasskey says that what a browser sent is no passkey of the account, or came too late.
var ErrInvalidPasskey = errors.New("account: that passkey does not fit")

const (
	passkeySignaturePurpose = "redhen passkey"
	passkeyChallengeTTL     = 5 * time.Minute
	maxChallengeStateSize   = 4 << 10 // bytes of what a browser keeps meanwhile
)

// PasskeyAuthenticator are keys that phones and computers keep for a person (WebAuthn level 3). They
// hold for one name, the circle's: any box of it may ask, and any other may judge the
// answer, since what was asked travels with the browser, signed by the box that asked.
// The counter of uses is not kept: it would need the circle at every log-in, and passkeys
// that live in several machines have none.
type PasskeyAuthenticator struct {
	auth           *Authenticator
	usedChallenges *replayGuard // challenges that were answered here
}

// NewPasskeyAuthenticator returns what judges passkeys.
func (auth *Authenticator) NewPasskeyAuthenticator() *PasskeyAuthenticator {
	return &PasskeyAuthenticator{auth: auth, usedChallenges: newReplayGuard(auth.cfg.CircleTime)}
}

// webauthnUser is an account as the library sees it.
type webauthnUser struct{ circlestate.Account }

var _ webauthn.User = webauthnUser{}

func (p webauthnUser) WebAuthnID() []byte   { return []byte(p.ID) }
func (p webauthnUser) WebAuthnName() string { return p.Name }
func (p webauthnUser) WebAuthnDisplayName() string {
	if p.FullName != "" {
		return p.FullName
	}
	return p.Name
}

func (p webauthnUser) WebAuthnCredentials() (list []webauthn.Credential) {
	for _, k := range p.Passkeys {
		list = append(list, webauthn.Credential{
			ID: k.ID, PublicKey: k.PublicKey, AttestationType: "none",
			Flags: webauthn.NewCredentialFlags(protocol.AuthenticatorFlags(k.Flags)),
		})
	}
	return list
}

// newWebAuthn is the circle as browsers see it: one name, and those of its houses.
func newWebAuthn(name, circle string, origins []string) (*webauthn.WebAuthn, error) {
	w, err := webauthn.New(&webauthn.Config{RPID: name, RPDisplayName: circle, RPOrigins: origins})
	if err != nil {
		return nil, fmt.Errorf("account: passkeys: %w", err)
	}
	return w, nil
}

// RelyingParty is whom a passkey is for.
type RelyingParty struct {
	Domain      string   // the circle's public name
	DisplayName string   // what it is called
	Origins     []string // where its pages are, such as https://hens.dedyn.io
}

func (p RelyingParty) webAuthn() (*webauthn.WebAuthn, error) {
	return newWebAuthn(p.Domain, p.DisplayName, p.Origins)
}

// challengeState is what a browser keeps between question and answer.
type challengeState struct {
	IssuingBox  ident.BoxID `cbor:"1,keyasint"`
	Ceremony    string      `cbor:"2,keyasint"` // "register" or "login"
	SessionData []byte      `cbor:"3,keyasint"`
	Expires     int64       `cbor:"4,keyasint"`
}

func (p *PasskeyAuthenticator) signChallenge(ceremony string, s *webauthn.SessionData) (string, error) {
	raw, err := json.Marshal(s)
	if err != nil {
		return "", fmt.Errorf("account: passkeys: %w", err)
	}
	b := wire.MustMarshal(challengeState{p.auth.cfg.Key.BoxID(), ceremony, raw, p.auth.cfg.CircleTime().Add(passkeyChallengeTTL).UnixMilli()})
	return base64.RawURLEncoding.EncodeToString(append(b, p.auth.cfg.Key.Sign(passkeySignaturePurpose, b)...)), nil
}

// verifiedChallenge is what was asked, and until when it may be answered.
type verifiedChallenge struct {
	webauthn.SessionData
	expires time.Time
}

// verifyChallenge reads what some box of the circle asked.
func (p *PasskeyAuthenticator) verifyChallenge(ceremony, state string) (s verifiedChallenge, err error) {
	if len(state) > maxChallengeStateSize {
		return s, ErrInvalidPasskey
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(state)
	if err != nil || len(b) <= 64 {
		return s, ErrInvalidPasskey
	}
	body, sig := b[:len(b)-64], b[len(b)-64:]
	var q challengeState
	if err := wire.Unmarshal(body, &q); err != nil || q.Ceremony != ceremony || !ident.Verify(q.IssuingBox.PublicKey(), passkeySignaturePurpose, body, sig) {
		return s, ErrInvalidPasskey
	}
	member := false
	if err := p.auth.readCircleState(func(v circlestate.View) { member = v.Roster().IsActive(q.IssuingBox) }); err != nil {
		return s, err
	}
	now := p.auth.cfg.CircleTime()
	s.expires = time.UnixMilli(q.Expires)
	if !member || now.After(s.expires) || s.expires.Sub(now) > passkeyChallengeTTL+maxClockSkew {
		return s, ErrInvalidPasskey
	}
	if err := json.Unmarshal(q.SessionData, &s.SessionData); err != nil {
		return s, ErrInvalidPasskey
	}
	return s, nil
}

// consumeChallenge reports whether a question is answered for the first time. Only right answers
// count: wrong ones cost a stranger nothing, and would leave no room.
func (p *PasskeyAuthenticator) consumeChallenge(s verifiedChallenge) bool {
	return p.usedChallenges.tryUse(s.Challenge, s.expires)
}

// BeginRegistration asks a browser for a passkey of an account: options are JSON for
// navigator.credentials.create, kept goes back to Registered.
func (p *PasskeyAuthenticator) BeginRegistration(rp RelyingParty, id ident.AccountID) (options []byte, state string, err error) {
	acc, err := p.auth.accountByID(id)
	if err != nil {
		return nil, "", err
	}
	w, err := rp.webAuthn()
	if err != nil {
		return nil, "", err
	}
	var known []protocol.CredentialDescriptor
	for _, c := range (webauthnUser{acc}).WebAuthnCredentials() {
		known = append(known, c.Descriptor())
	}
	creation, s, err := w.BeginRegistration(webauthnUser{acc}, webauthn.WithExclusions(known),
		webauthn.WithResidentKeyRequirement(protocol.ResidentKeyRequirementRequired))
	if err != nil {
		return nil, "", fmt.Errorf("account: passkeys: %w", err)
	}
	return p.encodeChallenge("register", creation, s)
}

func (p *PasskeyAuthenticator) encodeChallenge(ceremony string, options any, s *webauthn.SessionData) ([]byte, string, error) {
	state, err := p.signChallenge(ceremony, s)
	if err != nil {
		return nil, "", err
	}
	raw, err := json.Marshal(options)
	if err != nil {
		return nil, "", fmt.Errorf("account: passkeys: %w", err)
	}
	return raw, state, nil
}

// FinishRegistration judges the answer of a browser, and returns the passkey to be added.
func (p *PasskeyAuthenticator) FinishRegistration(rp RelyingParty, id ident.AccountID, state string, response []byte, name string) (circlestate.AddPasskey, error) {
	acc, err := p.auth.accountByID(id)
	if err != nil {
		return circlestate.AddPasskey{}, err
	}
	s, err := p.verifyChallenge("register", state)
	if err != nil {
		return circlestate.AddPasskey{}, err
	}
	w, err := rp.webAuthn()
	if err != nil {
		return circlestate.AddPasskey{}, err
	}
	parsed, err := protocol.ParseCredentialCreationResponseBytes(response)
	if err != nil {
		return circlestate.AddPasskey{}, fmt.Errorf("%w: %v", ErrInvalidPasskey, err)
	}
	c, err := w.CreateCredential(webauthnUser{acc}, s.SessionData, parsed)
	if err != nil {
		return circlestate.AddPasskey{}, fmt.Errorf("%w: %v", ErrInvalidPasskey, err)
	}
	if !p.consumeChallenge(s) {
		return circlestate.AddPasskey{}, ErrInvalidPasskey
	}
	return circlestate.AddPasskey{Account: acc.ID, Passkey: circlestate.Passkey{
		ID: c.ID, Name: strings.TrimSpace(name), PublicKey: c.PublicKey, Flags: uint8(c.Flags.ProtocolValue()),
	}}, nil
}

// BeginLogin asks a browser who it is: options are JSON for navigator.credentials.get.
func (p *PasskeyAuthenticator) BeginLogin(rp RelyingParty) (options []byte, state string, err error) {
	w, err := rp.webAuthn()
	if err != nil {
		return nil, "", err
	}
	assertion, s, err := w.BeginDiscoverableLogin(webauthn.WithUserVerification(protocol.VerificationRequired))
	if err != nil {
		return nil, "", fmt.Errorf("account: passkeys: %w", err)
	}
	return p.encodeChallenge("login", assertion, s)
}

// FinishLogin judges the answer of a browser and issues a session. It needs this box alone.
func (p *PasskeyAuthenticator) FinishLogin(rp RelyingParty, state string, response []byte) (token string, session Session, err error) {
	s, err := p.verifyChallenge("login", state)
	if err != nil {
		return "", Session{}, err
	}
	w, err := rp.webAuthn()
	if err != nil {
		return "", Session{}, err
	}
	parsed, err := protocol.ParseCredentialRequestResponseBytes(response)
	if err != nil {
		return "", Session{}, fmt.Errorf("%w: %v", ErrInvalidPasskey, err)
	}
	var acc circlestate.Account
	find := func(_, handle []byte) (webauthn.User, error) {
		acc, err = p.auth.accountByID(ident.AccountID(handle))
		return webauthnUser{acc}, err
	}
	if _, _, err := w.ValidatePasskeyLogin(find, s.SessionData, parsed); err != nil {
		return "", Session{}, fmt.Errorf("%w: %v", ErrInvalidPasskey, err)
	}
	if !p.consumeChallenge(s) {
		return "", Session{}, ErrInvalidPasskey
	}
	token, session = p.auth.startSession(acc)
	return token, session, nil
}
