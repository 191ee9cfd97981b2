package account

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

const testPasskeyID = "the ID of a passkey"

// assertPasskey answers the options of a login like an authenticator that has verified its user
// (WebAuthn Level 3, 6.3.3).
func assertPasskey(t *testing.T, key *ecdsa.PrivateKey, account ident.AccountID, options []byte) []byte {
	var asked struct{ PublicKey struct{ Challenge string } }
	if err := json.Unmarshal(options, &asked); err != nil {
		t.Fatal(err)
	}
	rp, encode := testRelyingParty(), base64.RawURLEncoding.EncodeToString
	clientData := fmt.Appendf(nil, `{"type":"webauthn.get","challenge":%q,"origin":%q}`, asked.PublicKey.Challenge, rp.Origins[0])
	rpHash, clientHash := sha256.Sum256([]byte(rp.Domain)), sha256.Sum256(clientData)
	authData := append(rpHash[:], 0x05, 0, 0, 0, 0) // user present and verified
	signed := sha256.Sum256(slices.Concat(authData, clientHash[:]))
	signature, err := ecdsa.SignASN1(rand.Reader, key, signed[:])
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Appendf(nil, `{"id":%q,"rawId":%[1]q,"type":"public-key","response":{"clientDataJSON":%q,"authenticatorData":%q,"signature":%q,"userHandle":%q}}`,
		encode([]byte(testPasskeyID)), encode(clientData), encode(authData), encode(signature), encode([]byte(account)))
}

func TestConfirmation_NeedsOwnPasskeyOlderThanADay(t *testing.T) {
	w := newTestEnv(t)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point, _ := key.PublicKey.Bytes()
	coseKey := slices.Concat([]byte{0xa5, 1, 2, 3, 0x26, 0x20, 1, 0x21, 0x58, 32}, point[1:33], []byte{0x22, 0x58, 32}, point[33:]) // RFC 9053, 7.1.1
	owner := w.keepers[0].ID
	w.applyCommand(circlestate.Command{AddPasskey: &circlestate.AddPasskey{Account: owner, Passkey: circlestate.Passkey{ID: []byte(testPasskeyID), Name: "phone", PublicKey: coseKey}}})
	auth := w.authenticatorOnBox(1)
	passkeys := auth.NewPasskeyAuthenticator()
	confirm := func(session ident.AccountID) (string, error) {
		options, state, err := passkeys.BeginLogin(testRelyingParty())
		if err != nil {
			t.Fatal(err)
		}
		return passkeys.FinishConfirmation(testRelyingParty(), session, state, assertPasskey(t, key, owner, options))
	}
	if _, err := confirm(owner); !errors.Is(err, ErrPasskeyTooNew) {
		t.Errorf("a new passkey: %v", err)
	}
	w.advanceClock(24 * time.Hour)
	const other = "00000000000000ee"
	if _, err := confirm(other); !errors.Is(err, ErrInvalidPasskey) {
		t.Errorf("in another user's session: %v", err)
	}
	code, err := confirm(owner)
	if err != nil || auth.UseConfirmation(code, other) || !auth.IsConfirmation(code, owner) {
		t.Fatalf("the code is not only its owner's: %v", err)
	}
	if _, _, err := auth.LoginByCode(code); err == nil {
		t.Error("the code logs in")
	}
	if !auth.UseConfirmation(code, owner) || auth.UseConfirmation(code, owner) {
		t.Error("the code does not work exactly once")
	}
	late, _ := confirm(owner)
	login, _ := auth.IssueCode(PurposeLogin, owner, owner, time.Hour)
	if w.advanceClock(ConfirmationLifetime + time.Second); auth.UseConfirmation(late, owner) || auth.UseConfirmation(login, owner) {
		t.Error("an expired code or a login code confirms")
	}
}
