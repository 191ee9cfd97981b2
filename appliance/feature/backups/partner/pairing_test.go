//go:build long

package partner

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/pair/ticket"
	"redhen/provision/testtier/testkit"
)

func TestPairing_NeedsBothApprovalsAndSurvivesRestarts(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben, carl := startBox(t, "Anna", n.AddMachine()), startBox(t, "Ben", n.AddMachine()), startBox(t, "Carl", n.AddMachine())
		offer := testkit.Value(ben.Offer(t.Context(), Offer{QuotaBytes: gigabyte, WantsRoom: true}))
		wantError(t, "approval before the scan", ben.Approve(offer.ID(), 0), ErrNotWaiting)
		wantError(t, "own ticket", errorOf(ben.Join(offer.Text(), JoinOptions{})), ErrOwnTicket)
		wantError(t, "joining a circle", errorOf(ticket.Parse(offer.Link())), ticket.ErrBackupTicket)
		wantError(t, "restoring", errorOf(anna.DialForRestore(t.Context(), offer.Text(), false, nil)), ErrNotRestore)
		invitation := offer
		invitation.Kind = ticket.KindCircle
		wantError(t, "a circle's ticket", errorOf(anna.Join(invitation.Link(), JoinOptions{})), ErrCircleTicket)

		ben.restart()
		id := testkit.Value(anna.Join(offer.Link(), JoinOptions{}))
		anna.waitForStage(id, StageComparing)
		carl.waitForStage(testkit.Value(carl.Join(offer.Link(), JoinOptions{})), StageUsed)
		testkit.Must(t, ben.Approve(id, 0))
		ben.restart()
		anna.restart()
		if time.Sleep(20 * time.Second); len(ben.Stored()) > 0 {
			t.Fatal("Ben stores for Anna without her approval")
		}
		if anna.Approve(id, 7*gigabyte) == nil {
			t.Error("Anna can promise more than is free")
		}
		testkit.Must(t, anna.Approve(id, 0))
		anna.waitForStage(id, StageDone)
		if _, ok := ben.targets.Load("Anna"); ok || len(anna.Stored()) > 0 {
			t.Error("Anna stores for Ben although she has declined")
		}
		anna.backUpTo(ben, 0)
	})
}

func TestPairing_TellsTheJoinerWhyItHasEnded(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startBox(t, "Anna", n.AddMachine()), startBox(t, "Ben", n.AddMachine())
		offer := func() ticket.Ticket { return testkit.Value(ben.Offer(t.Context(), Offer{QuotaBytes: gigabyte})) }
		old, id := offer(), testkit.Value(anna.Join(offer().Text(), JoinOptions{}))
		anna.waitForStage(id, StageComparing)
		testkit.Must(t, anna.Approve(id, 0))
		if time.Sleep(10 * time.Second); len(ben.Stored()) > 0 {
			t.Fatal("Ben stores for Anna without his approval")
		}
		testkit.Must(t, ben.Cancel(id))
		anna.waitForStage(id, StageCancelled)
		ben.stop()
		anna.stop()
		time.Sleep(TicketTTL)
		ben.start()
		anna.start()
		anna.waitForStage(testkit.Value(anna.Join(old.Text(), JoinOptions{})), StageExpired)
	})
}

func TestRestore_RevokesTheOldKeyUnlessItOnlyReads(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		anna.backUpTo(ben, 0)
		help := func() string { return testkit.Value(ben.OfferRestore(t.Context(), ben.Stored()[0].ID)).Link() }
		var id string
		approve := func(p Pairing) {
			if theirs, _ := ben.Pairing(p.ID); theirs.Stage == StageComparing && len(p.Words) > 0 {
				if id = p.ID; p.Words[0] != theirs.Words[0] || p.IsReadOnly != theirs.IsReadOnly {
					t.Errorf("the joiner sees %+v, the inviter %+v", p, theirs)
				}
				testkit.Must(t, ben.Approve(p.ID, 0))
			}
		}
		reader := testkit.Value(DialForExtract(t.Context(), n.AddMachine().HostConfig(p2p.Config{}), help(), approve))
		defer reader.Close()
		wantObject(t, reader, 0, 1024)
		wantError(t, "a reader's backup", backUp(t.Context(), reader, 9, 1, 1024), ErrFailed)
		anna.backUpTo(ben, 1)
		if headers := testkit.Value(reader.Headers(t.Context())); len(headers) != 2 || ben.Stored()[0].Usage.IsSuspended {
			t.Errorf("after reading: %d headers, %+v", len(headers), ben.Stored())
		}
		testkit.Must(t, ben.Cancel(id))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if errorOf(reader.Headers(ctx)) == nil {
			t.Error("the reader outlives its ticket")
		}
		reader.Close()

		blank, link := startBox(t, "New", n.AddMachine()), help()
		testkit.Value(blank.DialForRestore(t.Context(), link, false, approve)).Close()
		blank.restart()
		source := testkit.Value(blank.DialForRestore(t.Context(), link, false, func(Pairing) {}))
		wantObject(t, source, 1, 1024)
		source.Close()
		anna.wantLockedOut(anna.remote(ben))
		if blank.backUpTo(ben, 2); !ben.Stored()[0].Usage.IsSuspended || blank.remote(ben).TargetID() != anna.remote(ben).TargetID() {
			t.Errorf("after the restore: %+v", ben.Stored())
		}
		if testkit.Must(t, ben.ConfirmPruning(ben.Stored()[0].ID)); ben.Stored()[0].Usage.NeedsConfirmation() {
			t.Error("pruning is still suspended")
		}
	})
}

func TestReplaceKey_LocksOutTheOldKeyOnceTheNewOneIsUsed(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		old := anna.remote(ben)
		testkit.Value(anna.ReplaceKey(t.Context(), "Ben", old)) // a crash loses this key
		next := testkit.Value(anna.ReplaceKey(t.Context(), "Ben", old))
		anna.targets.Store("Ben", next)
		anna.backUpTo(ben, 0)
		ben.restart()
		anna.wantLockedOut(old)
		anna.backUpTo(ben, 1)
	})
}

func TestStored_QuotaOverdueDamageAndStop(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		id, c := ben.Stored()[0].ID, anna.dial(anna.remote(ben))
		if room := ben.Room(); room != 5*gigabyte-1_000_000 || ben.SetQuota(id, 6*gigabyte) == nil || ben.SetQuota(id, 0) == nil {
			t.Errorf("Ben has room for %d bytes, or can promise his reserve", room)
		}
		testkit.Must(t, ben.SetQuota(id, 1_000_000))
		wantError(t, "beyond the quota", backUp(t.Context(), c, 0, 5, 256<<10), format.ErrFull)
		testkit.Must(t, ben.SetQuota(id, 2_000_000))
		testkit.Must(t, backUp(t.Context(), c, 0, 5, 256<<10))
		name, _ := object(0, 0)
		testkit.Must(t, c.Put(t.Context(), name, []byte("a replacement")))
		wantObject(t, c, 0, 256<<10)
		wantError(t, "a missing object", c.Commit(t.Context(), []byte("header"), namesUpTo(6)), format.ErrIncomplete)
		c.Close()

		ben.stop()
		anna.stop()
		time.Sleep(OverdueAfter + time.Minute)
		anna.start()
		if ben.start(); !ben.Stored()[0].IsOverdue {
			t.Error("three days without a backup go unnoticed")
		}
		if anna.backUpTo(ben, 10); ben.Stored()[0].IsOverdue {
			t.Error("the fault outlasts the next backup")
		}
		testkit.Must(t, ben.StopStoring(id))
		wantError(t, "after the end", errorOf(anna.Dial(t.Context(), "Ben", anna.remote(ben))), ErrStopped)
		if _, err := os.Stat(filepath.Join(ben.cfg.Dir, storeDirPrefix+id)); err == nil || len(ben.Stored()) > 0 {
			t.Error("the backup was not deleted")
		}
	})
}

func TestStored_OutlivesTheStateFile(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		anna.backUpTo(ben, 0)
		ben.stop()
		for _, file := range testkit.Value(filepath.Glob(ben.cfg.StateFile + "*")) {
			testkit.Must(t, os.WriteFile(file, []byte("garbage"), 0o600))
		}
		ben.start()
		anna.targets.Clear()
		id := testkit.Value(anna.Join(testkit.Value(ben.OfferRestore(t.Context(), ben.Stored()[0].ID)).Text(), JoinOptions{}))
		anna.waitForStage(id, StageComparing)
		testkit.Must(t, anna.Approve(id, 0))
		testkit.Must(t, ben.Approve(id, 0))
		anna.waitForStage(id, StageDone)
		time.Sleep(time.Second)
		wantObject(t, anna.dial(anna.remote(ben)), 0, 1024)
	})
}
