package account

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/go-webauthn/webauthn/webauthn"
)

func testRelyingParty() RelyingParty {
	return RelyingParty{Domain: "hens.dedyn.io", DisplayName: "Hens", Origins: []string{"https://hens.dedyn.io"}}
}

// Any box can verify a challenge that another box has issued, once and within five minutes. The
// tests in cmd/redhen/e2e/publicname show that the response of a real browser is accepted.
func TestPasskeyChallenge_VerifiableOnceOnAnyBox(t *testing.T) {
	w := newTestEnv(t)
	first, second := w.authenticatorOnBox(1).NewPasskeyAuthenticator(), w.authenticatorOnBox(2).NewPasskeyAuthenticator()
	beginLogin := func() string {
		_, state, err := first.BeginLogin(testRelyingParty())
		if err != nil {
			t.Fatal(err)
		}
		return state
	}
	state := beginLogin()
	if q, err := second.verifyChallenge("login", state); err != nil || !second.consumeChallenge(q) {
		t.Errorf("at another house: %v", err)
	}
	if q, err := second.verifyChallenge("login", state); err == nil && second.consumeChallenge(q) {
		t.Errorf("answered twice: %v", err)
	}
	state = beginLogin()
	for name, bad := range map[string]string{
		"nothing": "", "garbage": "%%", "long": strings.Repeat("a", maxChallengeStateSize+1), "cut": state[:len(state)-4],
		"changed": "A" + state[1:], "short": "AAAA",
	} {
		if _, err := second.verifyChallenge("login", bad); !errors.Is(err, ErrInvalidPasskey) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := second.verifyChallenge("register", state); !errors.Is(err, ErrInvalidPasskey) {
		t.Errorf("asked for a log-in, used to register: %v", err)
	}
	outsider := &PasskeyAuthenticator{auth: w.authenticatorOnBox(9), usedChallenges: newReplayGuard(w.clock)}
	forged, err := outsider.signChallenge("login", &webauthn.SessionData{Challenge: "x"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := second.verifyChallenge("login", forged); !errors.Is(err, ErrInvalidPasskey) {
		t.Errorf("asked by a stranger: %v", err)
	}
	w.advanceClock(passkeyChallengeTTL + time.Second)
	if _, err := second.verifyChallenge("login", state); !errors.Is(err, ErrInvalidPasskey) {
		t.Errorf("after five minutes: %v", err)
	}
	if len(second.usedChallenges.usedUntil) > 1 {
		t.Errorf("%d challenges kept", len(second.usedChallenges.usedUntil))
	}
}

func TestPasskey_RejectsMalformedResponse(t *testing.T) {
	w := newTestEnv(t)
	p := w.authenticatorOnBox(1).NewPasskeyAuthenticator()
	for _, response := range []string{"", "{}", `{"id":"x","rawId":"x","type":"public-key","response":{}}`} {
		_, state, err := p.BeginLogin(testRelyingParty())
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := p.FinishLogin(testRelyingParty(), state, []byte(response)); !errors.Is(err, ErrInvalidPasskey) {
			t.Errorf("log in with %q: %v", response, err)
		}
		_, state, err = p.BeginRegistration(testRelyingParty(), w.keepers[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.FinishRegistration(testRelyingParty(), w.keepers[0].ID, state, []byte(response), "phone"); !errors.Is(err, ErrInvalidPasskey) {
			t.Errorf("register %q: %v", response, err)
		}
	}
	if n := len(p.usedChallenges.usedUntil); n > 0 {
		t.Errorf("%d wrong answers take the room of right ones", n)
	}
}
