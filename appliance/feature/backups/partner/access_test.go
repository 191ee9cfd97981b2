//go:build long

package partner

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier/testkit"
)

func (r Remote) key() ident.BoxID { return testkit.Value(ident.KeyFromSeed(r.Seed)).BoxID() }

// restoreFrom presents a new restore ticket for the first backup at the partner, which approves it.
func (b *box) restoreFrom(partner *box, isReadOnly bool) *Conn {
	link := testkit.Value(partner.OfferRestore(b.t.Context(), partner.Stored()[0].ID)).Link()
	c := testkit.Value(b.DialForRestore(b.t.Context(), link, isReadOnly, func(p Pairing) {
		if p.Stage == StageApproved {
			testkit.Must(b.t, partner.Approve(p.ID, 0))
		}
	}))
	b.t.Cleanup(func() { c.Close() })
	return c
}

func TestServer_StreamEndsWhenItsKeyMovesToAnotherStore(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		carl := startBox(t, "Carl", n.AddMachine())
		carl.pairWith(ben, Offer{QuotaBytes: gigabyte}, 0)
		anna.backUpTo(ben, 0)
		reader, own := carl.restoreFrom(ben, true), carl.dial(carl.remote(ben))
		wantObject(t, reader, 0, 1024) // opens the stream
		wantError(t, "taking another partner's key", own.ask(t.Context(), opReplaceKey, []byte(anna.remote(ben).key())), ErrFailed)
		testkit.Must(t, own.ask(t.Context(), opReplaceKey, []byte(reader.host.Self())))
		name, data := object(9, 1024)
		testkit.Must(t, reader.Put(t.Context(), name, data))
		wantError(t, "reading on", errorOf(reader.Get(t.Context(), name)), ErrFailed)
		if testkit.Value(anna.dial(anna.remote(ben)).Names(t.Context())).Has(name) {
			t.Error("Carl has written to Anna's store")
		}
	})
}

func TestPairing_RefusesTheKeyOrIDOfAnotherStore(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startBox(t, "Anna", n.AddMachine()), startBox(t, "Ben", n.AddMachine())
		for _, tc := range []struct {
			at    *box
			other func(id string) client
		}{
			{ben, func(id string) client { return client{ID: "other", Key: anna.sendingKey(id).BoxID()} }},
			{anna, func(id string) client { return client{ID: "other", NextKey: ben.sendingKey(id).BoxID()} }},
			{anna, func(id string) client { return client{ID: newStoredID(id)} }},
		} {
			id := testkit.Value(anna.Join(testkit.Value(ben.Offer(t.Context(), Offer{QuotaBytes: gigabyte, WantsRoom: true})).Link(), JoinOptions{}))
			anna.waitForStage(id, StageComparing)
			testkit.Must(t, tc.at.update(func(st *state) error { st.Clients = []client{tc.other(id)}; return nil }))
			testkit.Must(t, ben.Approve(id, 0))
			testkit.Must(t, anna.Approve(id, gigabyte))
			if anna.waitForStage(id, StageCancelled); len(tc.at.Stored()) != 1 {
				t.Errorf("%s stores %+v", tc.at.name, tc.at.Stored())
			}
		}
	})
}

func TestPairing_DoesNotPromiseRoomTwice(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben, carl := startBox(t, "Anna", n.AddMachine()), startBox(t, "Ben", n.AddMachine()), startBox(t, "Carl", n.AddMachine())
		id := testkit.Value(carl.Join(testkit.Value(ben.Offer(t.Context(), Offer{QuotaBytes: 4 * gigabyte})).Link(), JoinOptions{}))
		anna.pairWith(ben, Offer{QuotaBytes: 4 * gigabyte}, 0)
		if ben.waitForStage(id, StageComparing); ben.Approve(id, 0) == nil {
			t.Error("Ben has promised 8 of 6 GB")
		}
	})
}

func TestRestore_RevokesNothingAfterItWasStopped(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		blank, help := startBox(t, "New", n.AddMachine()), testkit.Value(ben.OfferRestore(t.Context(), ben.Stored()[0].ID))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		wantError(t, "stopping", errorOf(blank.DialForRestore(ctx, help.Link(), false, func(Pairing) {})), context.DeadlineExceeded)
		time.Sleep(time.Second)
		testkit.Must(t, ben.Approve(help.ID(), 0))
		time.Sleep(10 * time.Second)
		anna.backUpTo(ben, 0)
		testkit.Value(blank.DialForRestore(t.Context(), help.Link(), false, func(Pairing) {})).Close() // the link still works
	})
}

func TestRestore_SavesTheKeyOfTheLastAttempt(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		_, ben := startPair(t, n)
		blank := startBox(t, "New", n.AddMachine())
		blank.failingSaves.Store(1 << 20)
		blank.restoreFrom(ben, false)
		last := blank.restoreFrom(ben, false)
		time.Sleep(time.Second)
		blank.failingSaves.Store(1)
		if time.Sleep(10 * time.Second); blank.remote(ben).key() != last.host.Self() {
			t.Error("the circle has got a revoked key")
		}
	})
}

func TestStored_ReportsABackupThatHasVanished(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		anna.backUpTo(ben, 0)
		time.Sleep(3 * time.Minute)
		testkit.Must(t, os.RemoveAll(filepath.Join(ben.cfg.Dir, storeDirPrefix+ben.Stored()[0].ID)))
		if time.Sleep(2 * time.Minute); !ben.Stored()[0].Usage.LastCommit.IsZero() {
			t.Errorf("Ben still claims to store %+v", ben.Stored())
		}
		wantError(t, "listing", errorOf(format.List(t.Context(), anna.dial(anna.remote(ben)))), format.ErrNoBackup)
	})
}
