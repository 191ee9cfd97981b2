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

// ErrInvalidPasskey means that the browser's response does not match a passkey of the account, or
// arrived too late.
var ErrInvalidPasskey = errors.New("account: invalid passkey")

const (
	passkeySignaturePurpose = "redhen passkey"
	passkeyChallengeTTL     = 5 * time.Minute
	maxChallengeStateSize   = 4 << 10 // bytes of challenge state that the browser holds
)

// PasskeyAuthenticator registers and verifies passkeys, which are keys that phones and computers
// store for a user (WebAuthn Level 3). A passkey is valid for one host name, the circle's public
// name. Any box may issue a challenge and any other box may verify the response, because the
// browser carries the challenge, signed by the box that issued it.
//
// The signature counter is not stored. Storing it would require the circle to be reachable at every
// login, and passkeys that are synced between machines have no counter.
type PasskeyAuthenticator struct {
	auth           *Authenticator
	usedChallenges *replayGuard // the challenges that were answered on this box
}

// NewPasskeyAuthenticator returns a new PasskeyAuthenticator for the accounts that auth
// authenticates.
func (auth *Authenticator) NewPasskeyAuthenticator() *PasskeyAuthenticator {
	return &PasskeyAuthenticator{auth: auth, usedChallenges: newReplayGuard(auth.cfg.CircleTime)}
}

// webauthnUser adapts an account to the User interface of the WebAuthn library.
type webauthnUser struct{ circlestate.Account }

var _ webauthn.User = webauthnUser{}

func (u webauthnUser) WebAuthnID() []byte          { return []byte(u.ID) }
func (u webauthnUser) WebAuthnName() string        { return u.LoginName }
func (u webauthnUser) WebAuthnDisplayName() string { return FullName(u.Account) }

func (u webauthnUser) WebAuthnCredentials() (list []webauthn.Credential) {
	for _, k := range u.Passkeys {
		list = append(list, webauthn.Credential{
			ID: k.ID, PublicKey: k.PublicKey, AttestationType: "none",
			Flags: webauthn.NewCredentialFlags(protocol.AuthenticatorFlags(k.AuthenticatorFlags)),
		})
	}
	return list
}

// newWebAuthn configures the WebAuthn library with the circle as the relying party. The argument
// name is the circle's public host name, circle is its display name, and origins lists the origins
// of the web UI, including those of individual houses.
func newWebAuthn(name, circle string, origins []string) (*webauthn.WebAuthn, error) {
	w, err := webauthn.New(&webauthn.Config{RPID: name, RPDisplayName: circle, RPOrigins: origins})
	if err != nil {
		return nil, fmt.Errorf("account: passkeys: %w", err)
	}
	return w, nil
}

// RelyingParty describes the circle as a WebAuthn relying party, the site for which a passkey is
// valid.
type RelyingParty struct {
	Domain      string   // the circle's public host name
	DisplayName string   // the circle's display name
	Origins     []string // the origins of the web UI, such as https://hens.dedyn.io
}

func (p RelyingParty) webAuthn() (*webauthn.WebAuthn, error) {
	return newWebAuthn(p.Domain, p.DisplayName, p.Origins)
}

// passkeyChallengeState is the signed data that a browser holds between a challenge and its response.
type passkeyChallengeState struct {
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
	b := wire.MustMarshal(passkeyChallengeState{p.auth.cfg.BoxKey.BoxID(), ceremony, raw, p.auth.cfg.CircleTime().Add(passkeyChallengeTTL).UnixMilli()})
	return base64.RawURLEncoding.EncodeToString(append(b, p.auth.cfg.BoxKey.Sign(passkeySignaturePurpose, b)...)), nil
}

// verifiedChallenge is a verified challenge and the deadline for the response.
type verifiedChallenge struct {
	webauthn.SessionData
	expires time.Time
}

// verifyChallenge verifies and decodes state, the passkey challenge that some box of the circle has
// signed and the browser has sent back. The challenge must have been issued for the given ceremony,
// which is "register" or "login".
func (p *PasskeyAuthenticator) verifyChallenge(ceremony, state string) (s verifiedChallenge, err error) {
	if len(state) > maxChallengeStateSize {
		return s, ErrInvalidPasskey
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(state)
	if err != nil || len(b) <= 64 {
		return s, ErrInvalidPasskey
	}
	body, sig := b[:len(b)-64], b[len(b)-64:]
	var q passkeyChallengeState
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

// consumeChallenge marks a challenge as answered and reports whether this was its first use. Call
// it only for valid responses. An attacker can send invalid responses at no cost, and they would
// fill the bounded set of used challenges, which then rejects every further response.
func (p *PasskeyAuthenticator) consumeChallenge(s verifiedChallenge) bool {
	return p.usedChallenges.tryUse(s.Challenge, s.expires)
}

// BeginRegistration starts the registration of a passkey for an account. The options are JSON for
// navigator.credentials.create. The caller must pass state to FinishRegistration.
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

// FinishRegistration verifies the browser's response and returns the change that adds the passkey.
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
		ID: c.ID, Name: strings.TrimSpace(name), PublicKey: c.PublicKey, AuthenticatorFlags: uint8(c.Flags.ProtocolValue()),
	}}, nil
}

// BeginLogin starts a passkey login for a user who is not known yet. The options are JSON for
// navigator.credentials.get. The caller must pass state to FinishLogin.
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

// FinishLogin verifies the browser's response and issues a session. It does not need any other box.
func (p *PasskeyAuthenticator) FinishLogin(rp RelyingParty, state string, response []byte) (token string, session Session, err error) {
	acc, _, err := p.verifyAssertion(rp, state, response)
	if err != nil {
		return "", Session{}, err
	}
	token, session = p.auth.startSession(acc)
	return token, session, nil
}

// verifyAssertion verifies the browser's response to a challenge from BeginLogin. It returns the
// account and the ID of the passkey that signed the response.
func (p *PasskeyAuthenticator) verifyAssertion(rp RelyingParty, state string, response []byte) (acc circlestate.Account, passkeyID []byte, err error) {
	s, err := p.verifyChallenge("login", state)
	if err != nil {
		return acc, nil, err
	}
	w, err := rp.webAuthn()
	if err != nil {
		return acc, nil, err
	}
	parsed, err := protocol.ParseCredentialRequestResponseBytes(response)
	if err != nil {
		return acc, nil, fmt.Errorf("%w: %v", ErrInvalidPasskey, err)
	}
	find := func(_, handle []byte) (webauthn.User, error) {
		acc, err = p.auth.accountByID(ident.AccountID(handle))
		return webauthnUser{acc}, err
	}
	_, credential, err := w.ValidatePasskeyLogin(find, s.SessionData, parsed)
	if err != nil {
		return acc, nil, fmt.Errorf("%w: %v", ErrInvalidPasskey, err)
	}
	if !p.consumeChallenge(s) {
		return acc, nil, ErrInvalidPasskey
	}
	return acc, credential.ID, nil
}
