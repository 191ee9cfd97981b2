package account

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"redhen/raftnode/fsm/circlestate"
)

func (e *testEnv) addAppPassword(name, label string) (circlestate.AppPassword, string) {
	d, secret := NewAppPassword(name, label)
	e.applyCommand(circlestate.Command{AddAppPassword: &circlestate.AddAppPassword{Account: e.accountByLogin(name).ID, AppPassword: d}})
	return d, secret
}

func TestAppPassword_NeedsNoSlowHash(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	a.cfg.PasswordHasher.runSlots <- struct{}{}
	a.cfg.PasswordHasher.runSlots <- struct{}{} // an argon2 hash would now block forever
	phone, secret := w.addAppPassword("hen1", "Phone")
	_, other := w.addAppPassword("hen1", "Laptop")
	for typed, want := range map[string]bool{
		secret: true, other: true, " " + strings.ToUpper(secret) + " ": true,
		strings.Replace(secret, secret[4:9], "00000", 1): false,
	} {
		if id, ok := accountIfAccepted(a.CheckPassword(t.Context(), "hen1", typed)); ok != want || ok && id != w.keepers[0].ID {
			t.Errorf("%q: got %v", typed, ok)
		}
	}
	if _, ok := accountIfAccepted(a.CheckPassword(t.Context(), "hen2", secret)); ok {
		t.Error("it opens another account")
	}
	if _, ok := accountIfAccepted(a.CheckPassword(t.Context(), "nobody", secret)); ok {
		t.Error("it opens no account")
	}
	w.applyCommand(circlestate.Command{RemoveAppPassword: &circlestate.RemoveAppPassword{Account: w.keepers[0].ID, AppPasswordID: phone.ID}})
	for range 1000 { // a lost phone may keep trying, which does not count as guessing
		if _, ok := accountIfAccepted(a.CheckPassword(contextFromAddr(t, "192.168.1.7"), "hen1", secret)); ok {
			t.Fatal("a removed device gets in")
		}
	}
	if _, ok := accountIfAccepted(a.CheckPassword(t.Context(), "hen1", other)); !ok {
		t.Error("the other device was removed too")
	}
}

func TestAppPassword_RejectedForWebLogin(t *testing.T) {
	w := newTestEnv(t)
	_, secret := w.addAppPassword("hen1", "Phone")
	if _, _, err := w.authenticatorOnBox(1).Login(t.Context(), "hen1", secret); !errors.Is(err, ErrWrongCredentials) {
		t.Errorf("got %v, want ErrWrong", err)
	}
}

func TestAppPassword_IsUniformAndWellFormed(t *testing.T) {
	seen, used := map[string]bool{}, map[rune]int{}
	for range 2000 {
		s := generateAppPassword()
		if clean, ok := normalizeAppPassword(s); !ok || clean != s || seen[s] {
			t.Fatalf("%q: %v", s, ok)
		}
		seen[s] = true
		for _, r := range strings.ReplaceAll(s[len(appPasswordPrefix):], "-", "") {
			used[r]++
		}
	}
	for _, r := range appPasswordAlphabet {
		if n := used[r]; n < 1000 || n > 1500 { // the expected count is 1250
			t.Errorf("%q is drawn %d times", r, n)
		}
	}
	for _, s := range []string{"", "hen", "hen-", "hen-00000-00000-00000", "hen-00000-00000-00000-0000l", "cat-00000-00000-00000-00000",
		"hen-00000-00000-00000-00000-00000", strings.Repeat("hen-", 1000), "hen-0000-000000-00000-00000"} {
		if _, ok := normalizeAppPassword(s); ok {
			t.Errorf("%q has the shape of a device password", s)
		}
	}
}

func TestAppPasswordRecord_OmitsPlaintext(t *testing.T) {
	d, secret := NewAppPassword("hen1", "Phone")
	if bytes.Contains(d.PasswordRecord, []byte(secret)) || d.Name != "Phone" || circlestate.CheckName(d.ID) != nil {
		t.Errorf("got %+v", d)
	}
}

// A client computes its response from the name, the realm and the password (RFC 7616 §3.4.1). The
// box gets the same hashes from its stored records.
func TestDigestHashes_MatchClientComputation(t *testing.T) {
	w := newTestEnv(t)
	_, one := w.addAppPassword("hen1", "Phone")
	_, two := w.addAppPassword("hen1", "Laptop")
	a := w.authenticatorOnBox(2)
	hash := map[DigestAlgorithm]func(string) string{
		MD5:    func(s string) string { return fmt.Sprintf("%x", md5.Sum([]byte(s))) },
		SHA256: func(s string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(s))) },
	}
	for alg, h := range hash {
		id, got := a.DigestHashesForAlgorithm(t.Context(), alg, "hen1", DigestRealm)
		want := []string{h("hen1:redhen:" + one), h("hen1:redhen:" + two)}
		if !slices.Equal(got, want) || id != w.keepers[0].ID {
			t.Errorf("%s: got %v, want %v", alg, got, want)
		}
	}
	if _, got := a.DigestHashes(t.Context(), "hen1", DigestRealm); len(got) != 2 || len(got[0]) != 2*md5.Size {
		t.Errorf("got %v", got)
	}
	for _, ask := range [][2]string{{"hen1", "elsewhere"}, {"hen2", DigestRealm}, {"nobody", DigestRealm}, {"Hen1", DigestRealm}} {
		if _, got := a.DigestHashes(t.Context(), ask[0], ask[1]); got != nil {
			t.Errorf("%v: got %v", ask, got)
		}
	}
	if _, got := a.DigestHashesForAlgorithm(t.Context(), "SHA-1", "hen1", DigestRealm); got != nil {
		t.Errorf("got %v", got)
	}
	w.ViewErr = errors.New("the file cannot be read")
	if id, got := a.DigestHashes(t.Context(), "hen1", DigestRealm); id != "" || got != nil {
		t.Errorf("got %v", got)
	}
}

// A record that the first release wrote must always remain readable.
func TestAppPasswordRecord_Golden(t *testing.T) {
	const secret = "hen-00000-11111-22222-33333"
	record, err := hex.DecodeString("a50101025820941c4556ab78ed5266edba8f58ecc1568f517f6a34093f27d287f5eaecdf636603" +
		"6672656468656e045005dde59617e8b38588bb6a61b33af3a005" +
		"58209e0e7601895151a20114be57bad8d31fb7b40989a1e5614a6cfea2d976572082")
	if err != nil {
		t.Fatal(err)
	}
	if !matchesAppPassword([]circlestate.AppPassword{{PasswordRecord: record}}, secret) {
		t.Error("the password is not known")
	}
	if matchesAppPassword([]circlestate.AppPassword{{PasswordRecord: record[:9]}, {}}, secret) {
		t.Error("a broken record lets in")
	}
}
