package account

import (
	"bytes"
	"errors"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

func TestKeeperKey_DecryptsOnlyWithPassword(t *testing.T) {
	h := newFastHasher()
	public, sealed, err := h.NewKeeperKey(t.Context(), testPassword)
	if err != nil {
		t.Fatal(err)
	}
	key, err := h.DecryptKeeperKey(t.Context(), sealed, testPassword)
	if err != nil || !key.Public().Equal(public) {
		t.Fatalf("got %v, %v", key, err)
	}
	if bytes.Contains(sealed, key.Seed()) {
		t.Error("the sealed key holds the seed")
	}
	if _, err := h.DecryptKeeperKey(t.Context(), sealed, "another password"); !errors.Is(err, ErrWrongCredentials) {
		t.Errorf("another password: got %v, want ErrWrong", err)
	}
	for i := range sealed {
		broken := bytes.Clone(sealed)
		broken[i] ^= 1
		if _, err := h.DecryptKeeperKey(t.Context(), broken, testPassword); err == nil {
			t.Errorf("opened with byte %d changed", i)
		}
	}
}

func TestKeeperKey_BoundToPublicKey(t *testing.T) {
	h := newFastHasher()
	_, sealed, err := h.NewKeeperKey(t.Context(), testPassword)
	if err != nil {
		t.Fatal(err)
	}
	s, err := decodeSealedKey(sealed)
	if err != nil {
		t.Fatal(err)
	}
	s.PublicKey = identtest.Key(9).Public()
	if _, err := h.DecryptKeeperKey(t.Context(), wire.MustMarshal(s), testPassword); !errors.Is(err, ErrWrongCredentials) {
		t.Errorf("got %v, want ErrWrong", err)
	}
}

func TestChangePassword_ReencryptsKeeperKey(t *testing.T) {
	w := newTestEnv(t)
	a, id := w.authenticatorOnBox(2), w.keepers[0].ID
	const newPassword = "four white hens"
	token, _, err := a.Login(t.Context(), "hen1", testPassword)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.ChangePassword(t.Context(), id, "not the old one", newPassword); !errors.Is(err, ErrWrongCredentials) {
		t.Errorf("without the old password: got %v", err)
	}
	if _, err := a.ChangePassword(t.Context(), id, testPassword, "hen1"); !errors.Is(err, ErrWeakPassword) {
		t.Errorf("a weak password: got %v", err)
	}
	put, err := a.ChangePassword(t.Context(), id, testPassword, newPassword)
	if err != nil {
		t.Fatal(err)
	}
	w.applyCommand(circlestate.Command{PutAccount: &put})
	before, after := w.keepers[0], w.accountByLogin("hen1")
	if !after.KeeperKey.Equal(before.KeeperKey) || bytes.Equal(after.SealedKeeperKey, before.SealedKeeperKey) || after.SessionEpoch != before.SessionEpoch+1 {
		t.Errorf("epoch %d; key kept: %v", after.SessionEpoch, after.KeeperKey.Equal(before.KeeperKey))
	}
	key, err := a.UnlockKeeperKey(t.Context(), id, newPassword)
	if err != nil || !key.Public().Equal(before.KeeperKey) {
		t.Errorf("got %v, %v", key, err)
	}
	if _, err := a.UnlockKeeperKey(t.Context(), id, testPassword); !errors.Is(err, ErrWrongCredentials) {
		t.Errorf("the old password: got %v", err)
	}
	if _, err := w.hasher.DecryptKeeperKey(t.Context(), after.SealedKeeperKey, testPassword); !errors.Is(err, ErrWrongCredentials) {
		t.Errorf("the old password opens the new seal: %v", err)
	}
	if _, err := a.VerifySession(token); !errors.Is(err, ErrInvalidSession) {
		t.Errorf("an older session: got %v, want ErrSession", err)
	}
}

func TestResetPassword_DiscardsKeeperKey(t *testing.T) {
	w := newTestEnv(t)
	a, id := w.authenticatorOnBox(1), w.keepers[1].ID
	put, err := a.ResetPassword(t.Context(), id, "four white hens")
	if err != nil {
		t.Fatal(err)
	}
	w.applyCommand(circlestate.Command{PutAccount: &put})
	if _, _, err := a.Login(t.Context(), "hen2", "four white hens"); err != nil {
		t.Errorf("login: %v", err)
	}
	if _, err := a.UnlockKeeperKey(t.Context(), id, "four white hens"); !errors.Is(err, ErrNoKeeperKey) {
		t.Errorf("got %v, want ErrNotKeeper", err)
	}
	if _, err := a.ResetPassword(t.Context(), "00000000000000ff", "four white hens"); !errors.Is(err, ErrUnknownAccount) {
		t.Errorf("nobody's password: got %v, want ErrUnknown", err)
	}
}

// A user who keeps no box gets a new keeper key at every password reset. The roster does not depend
// on the old key, and the user may add a box later.
func TestResetPassword_GeneratesKeyForNonKeeper(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	guest, err := w.hasher.NewAccount(t.Context(), "guest", "", testPassword)
	if err != nil {
		t.Fatal(err)
	}
	w.applyCommand(circlestate.Command{PutAccount: &circlestate.PutAccount{Account: guest}})
	reset, err := a.ResetPassword(t.Context(), guest.ID, "four white hens")
	if err != nil {
		t.Fatal(err)
	}
	w.applyCommand(circlestate.Command{PutAccount: &reset})
	key, err := a.UnlockKeeperKey(t.Context(), guest.ID, "four white hens")
	if err != nil || !bytes.Equal(key.Public(), reset.Account.KeeperKey) {
		t.Errorf("after a reset: %v", err)
	}
	change, err := a.ChangePassword(t.Context(), guest.ID, "four white hens", "five brown hens")
	if err != nil || !bytes.Equal(change.Account.KeeperKey, reset.Account.KeeperKey) {
		t.Errorf("a changed password changes the key: %v", err)
	}
}

// Guesses that try to unlock a keeper key are throttled like guesses on the login page.
func TestUnlockKeeperKey_ThrottlesGuesses(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	n := countHashedGuesses(t, 1000, func(i int) error {
		_, err := a.UnlockKeeperKey(t.Context(), w.keepers[0].ID, string(rune('a'+i))+" guess")
		return err
	})
	if n > freeGuessesPerAccount {
		t.Errorf("%d guesses were hashed", n)
	}
}

func TestNewAccount_ValidatesNameAndPassword(t *testing.T) {
	h := newFastHasher()
	guest, err := h.NewAccount(t.Context(), "guest", "A Guest", testPassword)
	if err != nil || guest.KeeperKey != nil || guest.SealedKeeperKey != nil || guest.ID == "" {
		t.Errorf("got %+v, %v", guest, err)
	}
	if _, err := h.NewAccount(t.Context(), "Guest", "", testPassword); !errors.Is(err, ErrInvalidLoginName) {
		t.Errorf("got %v, want ErrName", err)
	}
	if _, err := h.NewKeeperAccount(t.Context(), "guest", "", "guest"); !errors.Is(err, ErrWeakPassword) {
		t.Errorf("got %v, want ErrWeak", err)
	}
}

func FuzzRecords(f *testing.F) {
	h := newFastHasher()
	ctx := f.Context()
	record, _ := h.HashPassword(ctx, testPassword)
	_, sealed, _ := h.NewKeeperKey(ctx, testPassword)
	device, _ := NewAppPassword("anna", "phone")
	f.Add(record)
	f.Add(sealed)
	f.Add(device.PasswordRecord)
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodePasswordRecord(b); err == nil && !bytes.Equal(wire.MustMarshal(r), b) {
			if again, err := decodePasswordRecord(wire.MustMarshal(r)); err != nil || !bytes.Equal(again.Hash, r.Hash) {
				t.Error("a password record changes when it is written again")
			}
		}
		if s, err := decodeSealedKey(b); err == nil && s.KDF.MemoryKiB > MaxHashMemoryKiB {
			t.Error("a sealed key asks for too much")
		}
		if _, err := decodeAppPasswordRecord(b); err == nil && len(b) > maxEncodedRecordBytes {
			t.Error("a device record is too long")
		}
	})
}

func TestUnlockKeeperKey_MatchesStoredPublicKey(t *testing.T) {
	w := newTestEnv(t)
	key, err := w.authenticatorOnBox(3).UnlockKeeperKey(t.Context(), w.keepers[2].ID, testPassword)
	if err != nil {
		t.Fatal(err)
	}
	if sig := key.Sign("test", []byte("x")); !ident.Verify(w.accountByLogin("hen3").KeeperKey, "test", []byte("x"), sig) {
		t.Error("the signature does not verify by the directory")
	}
}
