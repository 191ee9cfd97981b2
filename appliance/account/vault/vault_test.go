package vault

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident/identtest"
	"redhen/provision/roster"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// newCircle returns the node of a box that has created a circle.
func newCircle(t *testing.T) *circlestatetest.Node {
	n := circlestatetest.New(identtest.Key(1))
	anna := circlestate.Account{ID: "0000000000000001", LoginName: "anna", KeeperKey: identtest.Key(101).Public(), PersonalSpace: 7}
	n.Add(t, circlestatetest.Member{Key: n.Key, BoxName: "mill", HouseName: "Mill Lane", Keeper: anna})
	return n
}

// admitBox adds a second box to the circle. If gift is true, the box was prepared for a friend who
// has not accepted it yet.
func admitBox(t *testing.T, inviter *circlestatetest.Node, gift bool) *circlestatetest.Node {
	ben := circlestate.Account{ID: "0000000000000002", LoginName: "ben", KeeperKey: identtest.Key(102).Public(), PersonalSpace: 8}
	if gift {
		ben, _ = inviter.View().AccountByName("anna")
	}
	inviter.Add(t, circlestatetest.Member{Key: identtest.Key(2), BoxName: "oak", HouseName: "Oak Street", Keeper: ben, IsGift: gift})
	return inviter.Peer(identtest.Key(2))
}

func newTestVault(t *testing.T, n *circlestatetest.Node) *Vault {
	v, err := New(Config{BoxKey: n.Key, RaftNode: n})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestVault_EveryBoxDecryptsStoredValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newCircle(t)
		va := newTestVault(t, a)
		if err := va.Put(t.Context(), "domain", []byte("token")); err != nil {
			t.Fatal(err)
		}
		b := admitBox(t, a, false)
		vb := newTestVault(t, b)
		if _, err := vb.Get("domain"); !errors.Is(err, ErrSecretNotReceived) {
			t.Fatalf("before anybody handed the secret on: %v", err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { va.Run(ctx) })
		wg.Go(func() { vb.Run(ctx) })
		time.Sleep(10 * time.Second)
		got, err := vb.Get("domain")
		if err != nil || string(got) != "token" {
			t.Errorf("at the other box: %q, %v", got, err)
		}
		if err := vb.Put(t.Context(), "certs/a", []byte("x")); err != nil {
			t.Error(err)
		}
		if got, err := va.Get("certs/a"); err != nil || string(got) != "x" {
			t.Errorf("back at the first: %q, %v", got, err)
		}
		cancel()
		wg.Wait()
	})
}

func TestVault_UnreceivedGiftGetsNoSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newCircle(t)
		va := newTestVault(t, a)
		if err := va.Put(t.Context(), "domain", []byte("token")); err != nil {
			t.Fatal(err)
		}
		b := admitBox(t, a, true)
		vb := newTestVault(t, b)
		// Box b is a gift that its recipient has not accepted, so it may not be given the vault's
		// key. Publish a public key for it anyway, to check that it still cannot decrypt the value.
		b.MustApply(t, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: boxPublicKeyRecordName(b.Key.BoxID()), Value: vb.keyPair.encodeSignedPublicKey()}})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		va.Run(ctx)
		if _, err := vb.Get("domain"); !errors.Is(err, ErrSecretNotReceived) {
			t.Errorf("at the gift: %v", err)
		}
		start := time.Now()
		if err := vb.Put(t.Context(), "other", nil); !errors.Is(err, ErrSecretNotReceived) || time.Since(start) != 0 {
			t.Errorf("a write at the gift: %v after %v", err, time.Since(start))
		}
	})
}

func TestVault_BoxThatSplitsOffProposesNoRing(t *testing.T) {
	a := newCircle(t)
	b := admitBox(t, a, false)
	va, vb := newTestVault(t, a), newTestVault(t, b)
	testkit.Must(t, errors.Join(vb.publishOwnPublicKey(t.Context()), va.Put(t.Context(), "domain", []byte("token"))))
	for _, n := range []*circlestatetest.Node{a, b} {
		n.MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	}
	body := roster.SplitBody{CircleID: a.View().Roster().Circle(), LeavingBoxes: []roster.BoxRevision{{Box: b.Key.BoxID(), Rev: 2}}, IsVoluntary: true}
	a.MustApply(t, circlestate.Command{RosterChange: &circlestate.RosterChange{Change: roster.NewSplitChange(body, identtest.Key(102))}})
	changed := b.CircleChanged() // a rejected command closes it, too
	testkit.Must(t, vb.distributeSecret(t.Context()))
	if err := vb.RotateCircleSecret(t.Context()); !errors.Is(err, ErrSecretNotReceived) || b.CircleChanged() != changed {
		t.Errorf("the box has proposed a ring: %v", err)
	}
}

// TestVault_ForgedKeyGetsNoSecret checks that the vault ignores a public key that one box published
// in the name of another.
func TestVault_ForgedKeyGetsNoSecret(t *testing.T) {
	a := newCircle(t)
	va := newTestVault(t, a)
	b := admitBox(t, a, false)
	forger, err := deriveBoxKeyPair(identtest.Key(9))
	if err != nil {
		t.Fatal(err)
	}
	a.MustApply(t, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: boxPublicKeyRecordName(b.Key.BoxID()), Value: forger.encodeSignedPublicKey()}})
	if err := va.Put(t.Context(), "domain", []byte("token")); err != nil {
		t.Fatal(err)
	}
	s, err := va.readRingState()
	if err != nil || len(s.newestRing.WrappedSecrets) != 1 {
		t.Errorf("wrapped for %d boxes, want 1 (%v)", len(s.newestRing.WrappedSecrets), err)
	}
}

func TestRotate_ReencryptsValues(t *testing.T) {
	a := newCircle(t)
	va := newTestVault(t, a)
	for _, name := range []string{"domain", "certs/a"} {
		if err := va.Put(t.Context(), name, []byte(name)); err != nil {
			t.Fatal(err)
		}
	}
	old, err := va.ringSecret(1)
	if err != nil {
		t.Fatal(err)
	}
	if err := va.RotateCircleSecret(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"domain", "certs/a"} {
		if got, err := va.Get(name); err != nil || string(got) != name {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if _, err := va.ringSecret(1); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the old ring: %v", err)
	}
	if fresh, err := va.ringSecret(2); err != nil || fresh == old {
		t.Errorf("the new secret: same %v, %v", fresh == old, err)
	}
}

func TestVault_ListsDeletesAndLimitsValues(t *testing.T) {
	a := newCircle(t)
	v := newTestVault(t, a)
	for _, name := range []string{"certs/a/x", "certs/a/y", "certs/b"} {
		if err := v.Put(t.Context(), name, nil); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := v.Names("certs/a"); err != nil || !slices.Equal(got, []string{"certs/a/x", "certs/a/y"}) {
		t.Errorf("%q %v", got, err)
	}
	if err := v.Delete(t.Context(), "certs/a"); err != nil {
		t.Fatal(err)
	}
	if got, err := v.Names(""); err != nil || !slices.Equal(got, []string{"certs/b"}) {
		t.Errorf("%q %v", got, err)
	}
	if _, err := v.Get("certs/a/x"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a removed value: %v", err)
	}
	if err := v.Put(t.Context(), "large", make([]byte, MaxValueSize+1)); err == nil {
		t.Error("a value over the limit was taken")
	}
	if err := v.Put(t.Context(), "large", make([]byte, MaxValueSize)); err != nil {
		t.Errorf("a value at the limit: %v", err)
	}
}

// TestVault_BindsCiphertextToName checks that a ciphertext cannot be decrypted after it is copied
// to another name.
func TestVault_BindsCiphertextToName(t *testing.T) {
	a := newCircle(t)
	v := newTestVault(t, a)
	if err := v.Put(t.Context(), "a", []byte("x")); err != nil {
		t.Fatal(err)
	}
	s, _ := v.readRecord(valueNamePrefix + "a")
	a.MustApply(t, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: valueNamePrefix + "b", Value: s.Value}})
	if got, err := v.Get("b"); err == nil {
		t.Errorf("opened under another name: %q", got)
	}
	if bytes.Contains(s.Value, []byte("x")) && len(s.Value) < 30 {
		t.Error("not sealed at all")
	}
}

func TestLease_RenewsAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newCircle(t)
		b := admitBox(t, a, false)
		va, vb := newTestVault(t, a), newTestVault(t, b)
		held, err := va.AcquireLease(t.Context(), "cert")
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute)
		if _, ok, err := vb.TryAcquireLease(t.Context(), "cert"); ok || err != nil {
			t.Fatalf("taken from its holder: %v %v", ok, err)
		}
		held.stopRenewal() // the box dies and stops renewing
		held.renewalGroup.Wait()
		start := time.Now()
		second, err := vb.AcquireLease(t.Context(), "cert")
		if err != nil {
			t.Fatal(err)
		}
		if waited := time.Since(start); waited > leaseDuration+leasePollInterval {
			t.Errorf("waited %s for a box that burnt", waited)
		}
		if err := second.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		third, ok, err := va.TryAcquireLease(t.Context(), "cert")
		if !ok || err != nil {
			t.Fatalf("after it was given back: %v %v", ok, err)
		}
		if err := third.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestVault_DeletesUserValueWithAccount(t *testing.T) {
	a := newCircle(t)
	v, robin := newTestVault(t, a), circlestate.Account{ID: "00000000000000aa", LoginName: "robin"}
	put := func() {
		out, err := a.ProposeCommand(t.Context(), circlestate.Command{PutAccount: &circlestate.PutAccount{Account: robin, IfVersion: robin.ModifiedAtIndex}})
		if err != nil || out.Code != circlestate.Done {
			t.Fatal(out.Code, err)
		}
		robin.ModifiedAtIndex = out.LogIndex
	}
	a.MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	put()
	name := AccountValueName(robin.ID, "mail")
	if err := errors.Join(v.Put(t.Context(), name, []byte("robin@hens.example")), v.RotateCircleSecret(t.Context())); err != nil {
		t.Fatal(err)
	}
	robin.PasswordRecord = []byte("another")
	put()
	if got, err := v.Get(name); err != nil || string(got) != "robin@hens.example" {
		t.Errorf("got %q, %v", got, err)
	}
	a.MustApply(t, circlestate.Command{RemoveAccount: &circlestate.RemoveAccount{ID: robin.ID, IfVersion: robin.ModifiedAtIndex}})
	if _, err := v.Get(name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after the account: %v", err)
	}
}

func TestLease_ExpiresDespiteWrongHolderClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newCircle(t)
		v := newTestVault(t, a)
		take := &circlestate.TakeLease{Name: leaseNamePrefix + "cert", HolderID: [16]byte{1}, Duration: leaseDuration.Milliseconds()}
		if err := v.propose(t.Context(), circlestate.Command{Time: time.Now().AddDate(14, 0, 0).UnixMilli(), TakeLease: take}); err != nil {
			t.Fatal(err)
		}
		for _, free := range []bool{true, false} { // the second holder keeps renewing
			ctx, cancel := context.WithTimeout(t.Context(), 5*leaseDuration)
			defer cancel()
			l, err := v.AcquireLease(ctx, "cert")
			if err == nil {
				defer l.Release(t.Context())
			}
			if free != (err == nil) {
				t.Fatalf("free: %t, got %v", free, err)
			}
		}
	})
}

func TestUpdate_KeepsConcurrentChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newCircle(t)
		v := newTestVault(t, node)
		err := v.Update(t.Context(), "list", func(old []byte) ([]byte, error) {
			if old == nil { // another writer gets in first
				return []byte("b"), v.Put(t.Context(), "list", []byte("a"))
			}
			return append(old, 'b'), nil
		})
		if got, _ := v.Get("list"); err != nil || string(got) != "ab" {
			t.Errorf("got %q, %v; want both changes", got, err)
		}
	})
}

func TestPut_WaitsForTheSecretOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newCircle(t)
		va, vb := newTestVault(t, a), newTestVault(t, admitBox(t, a, false))
		testkit.Must(t, va.Put(t.Context(), "domain", []byte("token")))
		for _, want := range []time.Duration{secretDeliveryTimeout, 0} {
			start := time.Now()
			if err := vb.Put(t.Context(), "other", nil); !errors.Is(err, ErrSecretNotReceived) || time.Since(start) != want {
				t.Errorf("while no box hands the secret on: %v after %v, want %v", err, time.Since(start), want)
			}
		}
	})
}

func TestUpdate_SucceedsOnceTheSecretArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newCircle(t)
		va, vb := newTestVault(t, a), newTestVault(t, admitBox(t, a, false))
		testkit.Must(t, va.Put(t.Context(), "domain", []byte("token")))
		go va.Run(t.Context())
		go vb.Run(t.Context())
		testkit.Must(t, vb.Update(t.Context(), "domain", func(old []byte) ([]byte, error) { return append(old, '!'), nil }))
		if got, err := va.Get("domain"); err != nil || string(got) != "token!" {
			t.Errorf("the value is %q, %v", got, err)
		}
	})
}
