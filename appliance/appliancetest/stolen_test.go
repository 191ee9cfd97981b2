package appliancetest_test

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/vault"
	"redhen/appliance/appliancetest"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/pair"
	"redhen/raftnode/fsm/circlestate"
)

// readBoxKey reads the identity key from the disk of a box, as a thief could.
func readBoxKey(t *testing.T, b *appliancetest.Box) ident.Key {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(b.StateDir, "box.key"))
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(raw)
	if block == nil {
		t.Fatal("no key in box.key")
	}
	private, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	key, err := ident.KeyFromSeed(private.(ed25519.PrivateKey).Seed())
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// openVault returns a Vault that reads and writes the circle's secrets as box b.
func openVault(t *testing.T, b *appliancetest.Box) *vault.Vault {
	t.Helper()
	v, err := vault.New(vault.Config{BoxKey: readBoxKey(t, b), RaftNode: b.RaftNode()})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// keyRingNames returns the names of the vault's key rings, as box b knows them.
func keyRingNames(t *testing.T, b *appliancetest.Box) (names []string) {
	t.Helper()
	err := b.RaftNode().ViewCircleState(func(v circlestate.View) error {
		names = v.SealedValueNames("ring/secret")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// TestStolen_BoxIsLockedOutAndSecretsRotate lets two other keepers report a box as stolen while it
// is online. From then on, no house may communicate with the box, the sessions that it issued must
// be invalid elsewhere, and the secrets that it knew must be rotated. The box must be unable to
// rejoin or to add a user.
func TestStolen_BoxIsLockedOutAndSecretsRotate(t *testing.T) {
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		token, _, err := c.Hill.Authenticator().Login(t.Context(), "zoe", appliancetest.PasswordFor("zoe"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Oak.Authenticator().VerifySession(token); err != nil {
			t.Fatalf("before the theft: %v", err)
		}
		if err := openVault(t, c.Oak).Put(t.Context(), "test/token", []byte("hush")); err != nil {
			t.Fatal(err)
		}
		canDecrypt := func(b *appliancetest.Box, name string) bool {
			_, err := openVault(t, b).Get(name)
			return err == nil
		}
		c.WaitUntil("all know the secret", 5*time.Minute, func() bool {
			return canDecrypt(c.Oak, "test/token") && canDecrypt(c.Mill, "test/token") && canDecrypt(c.Hill, "test/token")
		})
		initialRings := keyRingNames(t, c.Oak)

		hill := c.Hill.ID()
		for i, keeper := range []string{"ada", "bert"} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			signaturesNeeded, err := c.Mill.Circle().DeclareStolen(ctx, "hill", "", keeper, appliancetest.PasswordFor(keeper))
			cancel()
			if err != nil || signaturesNeeded != 1-i {
				t.Fatalf("%s says that hill is stolen: %d more needed, %v", keeper, signaturesNeeded, err)
			}
		}
		for _, b := range []*appliancetest.Box{c.Oak, c.Mill} {
			c.WaitUntil(b.Name+" shuts it out", 5*time.Minute, func() bool { return !appliancetest.IsActiveMember(t, b, hill) })
			if _, err := b.Authenticator().VerifySession(token); !errors.Is(err, account.ErrInvalidSession) {
				t.Errorf("%s takes a session of it: %v", b.Name, err)
			}
			c.WaitUntil(b.Name+" has no link to it", 5*time.Minute, func() bool {
				return !slices.ContainsFunc(b.Host().LinkStatuses(), func(l p2p.LinkStatus) bool { return l.Box == hill })
			})
			c.WaitUntil("the secrets are changed at "+b.Name, 10*time.Minute, func() bool {
				now := keyRingNames(t, b)
				return len(now) == 1 && !slices.Equal(now, initialRings) && canDecrypt(b, "test/token")
			})
		}
		if len(appliancetest.EventsOfKind(t, c.Oak, "box-stolen")) != 1 {
			t.Error("the diary does not tell of it once")
		}

		if err := openVault(t, c.Oak).Put(t.Context(), "test/next", []byte("hush")); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		carl, err := c.Hill.Circle().Account("carl")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Hill.Circle().AddAccount(ctx, carl.ID, appliancetest.UserFor("eve")); err == nil {
			t.Error("it still decides something")
		}
		// The stolen box has been trying to rejoin all this time.
		if appliancetest.IsActiveMember(t, c.Oak, hill) {
			t.Error("it is back")
		}
		if _, err := c.Oak.Circle().Account("eve"); err == nil {
			t.Error("it let somebody in")
		}
		c.WaitUntil("mill opens what was sealed since", time.Minute, func() bool { return canDecrypt(c.Mill, "test/next") })
		if canDecrypt(c.Hill, "test/next") {
			t.Error("it opens that, too")
		}
		key := readBoxKey(t, c.Hill)
		c.Hill.Stop()
		checkStolenKeyIsRefused(t, c, key)
	})
}

// checkStolenKeyIsRefused connects with the key of the stolen box while an open ticket lets unknown
// peers connect, and checks that no protocol gives it any data.
func checkStolenKeyIsRefused(t *testing.T, c appliancetest.ThreeHouses, key ident.Key) {
	t.Helper()
	peer := p2ptest.StartBox(t, c.Net.AddMachine(), p2p.Config{Key: key})
	defer peer.Stop()
	c.Oak.CreateTicket()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := peer.ConnectPairingPartner(ctx, p2p.PairingTarget{Box: c.Oak.ID(), Addrs: c.Oak.Host().Addrs()}); err != nil {
		t.Fatalf("the door is not open: %v", err)
	}
	for _, protocol := range memberOnlyProtocols() {
		if got, err := probeProtocol(ctx, peer, c.Oak.ID(), protocol); err == nil || len(got) > 0 {
			t.Errorf("%s answers a thief: %x, %v", protocol, got, err)
		}
	}
	if got, err := probeProtocol(ctx, peer, c.Oak.ID(), pair.ProtocolID); len(got) > 32 {
		t.Errorf("pairing tells a thief %x, %v", got, err)
	}
}
