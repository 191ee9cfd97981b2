//go:build long && night

package encryption_test

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/appliance/core"
	"redhen/appliance/system/disklock"
	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/statedir"
)

func TestEncryption_KeySlotsFollowPasswords(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		const changed, reset = "a changed password", "a password from the card"
		elm := s.StartBox("elm", "Elm Lane", s.Net.AddMachine())
		elm.Join(s.oak, "cleo")
		elm.WaitForLockState(disklock.StateLocked)
		s.WaitForReplication(3, 3*time.Minute)
		must(s.t, s.mill.Core().DiskLock.SetMode(s.t.Context(), disklock.ModeAlways))
		s.mill.Stop()
		time.Sleep(30 * time.Second)
		must(s.t, s.oak.Circle().ChangePassword(s.t.Context(), "bert", appliancetest.PasswordFor("bert"), changed))
		s.oak.Stop()
		elm.Stop()
		s.mill.Start()
		s.mustRefuse(s.mill, changed)
		s.unlockWith(s.mill, appliancetest.PasswordFor("bert"))

		s.mill.BootDir = s.t.TempDir()
		must(s.t, os.WriteFile(filepath.Join(s.mill.BootDir, "redhen-reset.txt"), []byte("password: "+reset), 0o600))
		s.powerCycle(s.mill)
		s.mustRefuse(s.mill, reset)
		s.oak.Start()
		s.mustOpen(s.oak, s.mill)
		time.Sleep(2 * time.Minute)
		s.oak.Stop()
		s.powerCycle(s.mill)
		s.mustRefuse(s.mill, appliancetest.PasswordFor("bert"))
		s.unlockWith(s.mill, reset)
	})
}

func TestEncryption_BoxesOfOneHouseDoNotUnlockEachOther(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		shed := s.StartBox("shed", "Mill Lane", s.Net.AddMachine())
		shed.JoinAs(s.oak, circle.BoxLocation{HouseName: "Mill Lane", BoxName: "shed", IsExistingHouse: true}, "zoe")
		shed.WaitForLockState(disklock.StateLocked)
		s.oak.Stop()
		s.powerCycle(s.mill, shed)
		s.mustStayLocked(2*time.Minute, s.mill, shed)
		s.oak.Start()
		s.mustOpen(s.oak, s.mill, shed)
	})
}

func TestEncryption_NewRouterOrBoardNeedsNoApproval(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		s.mill.ReplaceRouter()
		time.Sleep(11 * time.Minute)
		s.mill.Stop()
		s.mill.Machine = s.Net.AddMachine()
		s.powerCycle(s.mill)
		s.mustOpen(s.mill)
	})
}

func TestEncryption_CopyOfRunningBoxGetsNoKey(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		s.mill.Stop()
		clone := s.AddStoppedBox("clone", "Mill Lane", s.Net.AddMachine())
		must(s.t, os.CopyFS(clone.StateDir, os.DirFS(s.mill.StateDir)))
		s.mill.Start()
		s.mustOpen(s.mill)
		time.Sleep(10 * time.Second)
		clone.Start()
		s.mustStayLocked(time.Minute, clone)
	})
}

func TestEncryption_BoxDeclaredLostNeedsApproval(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		s.mill.Crash()
		time.Sleep(time.Minute)
		must(s.t, s.oak.Circle().TakeOver(s.t.Context(), []string{"Mill Lane"}, "ada", appliancetest.PasswordFor("ada")))
		s.powerCycle(s.mill)
		must(s.t, s.oak.Core().DiskLock.Approve("", s.waitForRequest(disklock.CauseRemoved).Box))
		s.mustOpen(s.mill)
	})
}

func TestEncryption_SplitLeavesBothSidesAbleToStart(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		bert := s.mill.LoggedInBrowser("bert")
		bert.WaitForText("/circle/part?box=mill", "Both sides have everyone’s files.")
		bert.PostWithPassword("/circle/part", "bert", "box", "mill")
		for _, b := range s.Boxes() {
			b.WaitForLockState(disklock.StateAlone)
			s.mustStartWithoutHelp(b)
		}
		s.mill.LoggedInBrowser("bert").PostWithPassword("/box/out/own", "bert", "circle", "Bantams").WantText("Bantams was created")
		must(s.t, s.mill.Core().DiskLock.SetMode(s.t.Context(), disklock.ModeAlways))
		s.mill.WaitForLockState(disklock.StateLocked)
		s.powerCycle(s.mill)
		s.unlockWith(s.mill, s.code)
	})
}

func TestEncryption_BoxAloneIsEncryptedOnlyInModeAlways(t *testing.T) {
	withLockStory(t, appliancetest.Config{}, func(s lockStory) {
		elm := appliancetest.StartBoxWithCircle(s.Env, "elm", "Elm Lane", "Ducks", "ada", s.Net.AddMachine())
		elm.MustWrite("ada", "/hens.jpg", lockStoryPhoto())
		elm.TurnLockingOn()
		elm.WaitForLockState(disklock.StateAlone)
		if time.Sleep(time.Minute); statedir.DataDir(elm.StateDir) != elm.StateDir {
			s.t.Error("a box alone was encrypted")
		}
		must(s.t, elm.Core().DiskLock.SetMode(s.t.Context(), disklock.ModeAlways))
		elm.WaitForLockState(disklock.StateLocked)
		s.powerCycle(elm)
		s.unlockWith(elm, appliancetest.PasswordFor("ada"))

		must(s.t, elm.Core().DiskLock.WithClearKey(s.t.Context(), func() error { return nil })) // as for a data disk
		time.Sleep(time.Minute)
		s.mustStartWithoutHelp(elm)
		elm.WaitForLockState(disklock.StateLocked)

		for _, name := range []string{statedir.KeySlotsFile, statedir.KeySlotNamesFile, statedir.PeerKeysFile, statedir.LockStateFile, statedir.ClearKeyFile} {
			if _, err := os.Stat(filepath.Join(s.oak.StateDir, name)); err == nil {
				s.t.Errorf("a circle without locking has the file %s", name)
			}
		}
	})
}

func TestEncryption_TurningOffWritesClearKeys(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		must(s.t, s.mill.Core().DiskLock.SetMode(s.t.Context(), disklock.ModeNever))
		s.mustStartWithoutHelp(s.mill)
		s.WaitForReplication(2, time.Minute)
		must(s.t, s.mill.Core().DiskLock.Disable(s.t.Context(), ""))
		s.oak.WaitForLockState(disklock.StateOff)
		s.mustStartWithoutHelp(s.oak)
	})
}

// failingDriver passes the probe that precedes a migration, and fails the migration itself.
type failingDriver struct {
	fscrypttest.Fake
	calls atomic.Int32
}

func (d *failingDriver) Encrypt(dir string, key fscrypt.Key) error {
	if d.calls.Add(1)%2 == 0 {
		return syscall.EIO
	}
	return d.Fake.Encrypt(dir, key)
}

func TestEncryption_BoxThatCannotEncryptServesAndHelps(t *testing.T) {
	for want, driver := range map[disklock.State]fscrypt.Driver{
		disklock.StateUnsupported: fscrypttest.Fake{Unsupported: fscrypt.ErrFeatureOff},
		disklock.StateFailed:      &failingDriver{},
	} {
		withLockStory(t, appliancetest.Config{ModifyConfig: func(b *appliancetest.Box, cfg *core.Config) {
			if b.Name == "oak" {
				cfg.Fscrypt = driver
			}
		}}, func(s lockStory) {
			s.oak.TurnLockingOn()
			s.oak.WaitForLockState(want)
			later := s.oak.Log.SearcherForLaterLines()
			s.mill.WaitForLockState(disklock.StateLocked)
			s.powerCycle(s.mill)
			s.mustOpen(s.oak, s.mill)
			time.Sleep(11 * time.Minute)
			if got := s.mill.Core().DiskLock.BoxStatus(s.oak.ID()).State; got != want || len(later("box started")) > 0 {
				s.t.Errorf("mill sees oak as %s, want %s; oak restarted %d times", got, want, len(later("box started")))
			}
		})
	}
}

func TestEncryption_FailedTrialStartKeepsClearKey(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		s.mill.Stop()
		must(s.t, os.Remove(filepath.Join(s.mill.StateDir, statedir.LockStateFile)))
		s.oak.Stop()
		s.mill.Start()
		s.unlockWith(s.mill, s.code)
		s.mill.WaitForLockState(disklock.StateUntested)
		s.mill.Stop()
		s.mill.Start()
		if took := s.mill.WaitOpen(); took < disklock.TrialTimeout {
			s.t.Errorf("the trial start took %v", took)
		}
		s.oak.Start()
		if time.Sleep(3 * time.Minute); !s.mill.HasClearKey() {
			s.t.Error("mill erased its clear key without a successful trial")
		}
		s.mill.Stop()
		s.mill.Start()
		s.mill.WaitForLockState(disklock.StateLocked)
	})
}
