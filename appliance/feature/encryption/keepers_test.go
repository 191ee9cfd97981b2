//go:build long

package encryption_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/system/disklock"
	"redhen/provision/ident"
)

// mustAccept waits until the box has key slots for that many keepers, and checks that the passwords
// of the logins open it, or that they do not.
func (s lockStory) mustAccept(b *appliancetest.Box, keepers int, want bool, logins ...string) {
	s.t.Helper()
	s.WaitUntil(b.Name+" has the key slots of its keepers", time.Minute, func() bool { return len(disklock.KeeperNames(b.StateDir)) == keepers })
	for _, login := range logins {
		time.Sleep(10 * time.Second) // longer than the delay after the few wrong passwords of a test
		if err := b.Core().DiskLock.CheckSecret(s.t.Context(), appliancetest.PasswordFor(login)); want && err != nil || !want && !errors.Is(err, disklock.ErrWrongSecret) {
			s.t.Fatalf("the password of %s at %s: %v, want success: %v", login, b.Name, err, want)
		}
	}
}

// Ada has turned encryption on. Bert's house burns, and hers loses power while she is away.
func TestEncryption_KeeperOfBurntHouseOpensLastCopyForGood(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		s.mill.Destroy()
		s.powerCycle(s.oak)
		s.oak.NewBrowser().Get("/").WantText("@lock.secret.keepers|names=The person ada and The person bert", "@degraded.locked.reset")
		s.unlockWith(s.oak, appliancetest.PasswordFor("bert"))
		s.mustStartWithoutHelp(s.oak)
		time.Sleep(time.Minute)
		s.mustStartWithoutHelp(s.oak)
		time.Sleep(time.Minute)
		must(s.t, s.oak.Circle().Inherit(s.t.Context(), []string{"Mill Lane"}, "bert", appliancetest.PasswordFor("bert")))
		s.oak.WaitForLockState(disklock.StateAlone)
		s.oak.LoggedInBrowser("bert").Get("/me/card").WantText("@emergency-card.locked")
		s.mustStartWithoutHelp(s.oak)
		s.mustAccept(s.oak, 1, true, "bert")
		s.mustAccept(s.oak, 1, false, "ada")
	})
}

func TestEncryption_KeySlotsFollowKeepers(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		ctx := s.t.Context()
		id := func(login string) ident.AccountID {
			a, err := s.oak.Circle().Account(login)
			must(s.t, err)
			return a.ID
		}
		s.oak.AddAccount("zoe")
		s.mustAccept(s.mill, 2, false, "zoe")
		_, err := handoverManagerOf(s.oak).OfferBox(ctx, id("ada"), s.oak.ID(), id("zoe"), appliancetest.PasswordFor("ada"))
		must(s.t, err)
		offers, err := handoverManagerOf(s.oak).State()
		must(s.t, err)
		_, err = handoverManagerOf(s.oak).Sign(ctx, id("zoe"), offers.PendingTransfers[0].ID, appliancetest.PasswordFor("zoe"))
		must(s.t, err)
		appliancetest.WantNewKeepers(s.t, s.oak, "bert", time.Time{}, "zoe at Oak Lane")
		for _, b := range s.Boxes() {
			s.mustAccept(b, 2, true, "zoe", "bert")
			s.mustAccept(b, 2, false, "ada")
		}

		must(s.t, s.mill.Circle().ChangePassword(ctx, "bert", appliancetest.PasswordFor("bert"), appliancetest.PasswordFor("bert, later")))
		s.mustAccept(s.oak, 2, true, "bert, later")
		s.mustAccept(s.oak, 2, false, "bert")

		elm := s.StartBox("elm", "Elm Lane", s.Net.AddMachine())
		elm.Join(s.oak, "cleo")
		elm.WaitForLockState(disklock.StateLocked)
		s.WaitForReplication(3, 3*time.Minute)
		s.mustAccept(s.mill, 3, true, "cleo")
		s.mustAccept(elm, 3, true, "zoe")
		for _, keeper := range []string{"zoe", "cleo"} {
			_, err := s.oak.Circle().DeclareStolen(ctx, "mill", "", keeper, appliancetest.PasswordFor(keeper))
			must(s.t, err)
		}
		s.mustAccept(s.oak, 2, false, "bert, later")

		cleo := elm.LoggedInBrowser("cleo")
		cleo.WaitForText("/circle/part?box=elm", "Both sides have everyone’s files.")
		cleo.PostWithPassword("/circle/part", "cleo", "box", "elm")
		s.mustAccept(s.oak, 1, false, "cleo")
		s.mustAccept(elm, 1, false, "zoe")
	})
}

func TestEncryption_WaitingBoxSaysWhy(t *testing.T) {
	var hasRouter atomic.Bool
	withLockStory(t, appliancetest.Config{ModifyConfig: func(_ *appliancetest.Box, cfg *core.Config) {
		routerAddr := cfg.RouterAddr
		cfg.RouterAddr = func(ctx context.Context) (net.HardwareAddr, error) {
			if !hasRouter.Load() {
				return nil, errors.New("no router found")
			}
			return routerAddr(ctx)
		}
	}}, func(s lockStory) {
		waitFor := func(cause string) {
			s.WaitUntil("oak waits for "+cause, 5*time.Minute, func() bool { return s.oak.Core().DiskLock.BoxStatus(s.oak.ID()).WaitsFor() == cause })
		}
		s.oak.TurnLockingOn()
		waitFor("router")
		s.mill.LoggedInBrowser("bert").WaitForText(encryptionPath, "@lock.fix.router")
		must(s.t, s.mill.Core().DiskLock.SetMode(s.t.Context(), disklock.ModeNever))
		must(s.t, s.mill.Circle().SetSoftwareUpdateLock(s.t.Context(), time.Now().Add(3*time.Minute)))
		hasRouter.Store(true)
		waitFor("turn")
		s.mill.Stop()
		waitFor("majority")
		s.mill.Start()
		s.oak.WaitForLockState(disklock.StateLocked)
		s.mill.Stop()
		s.powerCycle(s.oak)
		s.unlockWith(s.oak, appliancetest.PasswordFor("ada"))
		waitFor("other-house")
		s.mill.Start()
		s.oak.WaitForLockState(disklock.StateLocked)
	})
}
