//go:build long

package encryption_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/merges/mergestest"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/selfupdate/updatetest"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
)

// unlockWith types a secret into the page of a box that no other box unlocks.
func (s lockStory) unlockWith(b *appliancetest.Box, secret string) {
	s.t.Helper()
	s.mustStayLocked(10*time.Second, b)
	b.NewBrowser().PostForm("/unlock", "password", secret)
	s.mustOpen(b)
}

func (s lockStory) mustRefuse(b *appliancetest.Box, secret string) {
	s.t.Helper()
	b.NewBrowser().PostForm("/unlock", "password", secret)
	s.mustStayLocked(time.Second, b)
}

func (s lockStory) mustStartWithoutHelp(b *appliancetest.Box) {
	s.t.Helper()
	b.Crash()
	if b.Start(); !b.IsOpen() {
		s.t.Fatalf("%s did not start by itself", b.Name)
	}
	s.mustOpen(b)
}

func TestEncryption_SurvivorOpensWithEitherPasswordOrCode(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		must(s.t, s.mill.Core().DiskLock.SetMode(s.t.Context(), disklock.ModeAlways))
		s.oak.Destroy()
		for _, secret := range []string{appliancetest.PasswordFor("bert"), appliancetest.PasswordFor("ada"), strings.ToUpper(s.code)} {
			s.powerCycle(s.mill)
			s.mustRefuse(s.mill, "a wrong password")
			s.unlockWith(s.mill, secret)
		}
		time.Sleep(time.Minute)
		must(s.t, s.mill.Core().DiskLock.SetMode(s.t.Context(), disklock.ModeFriends))
		must(s.t, s.mill.Circle().TakeOver(s.t.Context(), []string{"Oak Lane"}, "bert", appliancetest.PasswordFor("bert")))
		s.mill.WaitForLockState(disklock.StateAlone)
		s.mustStartWithoutHelp(s.mill)
	})
}

func TestEncryption_BoxWithoutHelpWritesClearKeyWithinAnHour(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		s.oak.Stop()
		s.powerCycle(s.mill)
		s.mustStayLocked(5*time.Minute, s.mill)
		s.oak.Start()
		s.mustOpen(s.oak, s.mill)

		s.oak.Stop()
		if time.Sleep(49 * time.Minute); s.mill.HasClearKey() {
			s.t.Error("mill wrote its clear key early")
		}
		time.Sleep(11*time.Minute + time.Second)
		s.mustStartWithoutHelp(s.mill)
		s.mill.WaitForLockState(disklock.StateNoHelp)
		s.oak.Start()
		s.mill.WaitForLockState(disklock.StateLocked)
		s.powerCycle(s.mill)
	})
}

func TestEncryption_LostKeySlotsAreRebuilt(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		key, err := s.oak.Core().DiskLock.DiskKey(s.mill.ID())
		must(s.t, err)
		otherKey, err := s.mill.Core().DiskLock.DiskKey(s.oak.ID())
		must(s.t, err)
		s.mill.Stop()
		must(s.t, atomicfile.RemoveWithBackup(filepath.Join(s.mill.StateDir, statedir.KeySlotsFile)))
		s.mill.Start()
		s.mustRefuse(s.mill, otherKey)
		s.unlockWith(s.mill, key)
		time.Sleep(time.Minute)
		s.powerCycle(s.mill)
		s.mustOpen(s.mill)
	})
}

func TestEncryption_StolenBoxGetsNoKey(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		elm := s.StartBox("elm", "Elm Lane", s.Net.AddMachine())
		elm.Join(s.oak, "cleo")
		elm.WaitForLockState(disklock.StateLocked)
		s.WaitForReplication(3, 3*time.Minute)
		id := s.mill.ID()
		report := func(keeper string) {
			_, err := s.oak.Circle().DeclareStolen(s.t.Context(), "mill", "", keeper, appliancetest.PasswordFor(keeper))
			must(s.t, err)
		}
		s.mill.Crash()
		time.Sleep(time.Minute)
		report("ada")
		s.powerCycle(s.mill) // the thief has taken the router too
		s.waitForRequest(disklock.CauseRemoved)
		s.mustStayLocked(20*time.Second, s.mill)
		report("cleo")
		s.mustStayLocked(30*time.Second, s.mill)
		for _, b := range []*appliancetest.Box{s.oak, elm} {
			if _, err := b.Core().DiskLock.DiskKey(id); !errors.Is(err, disklock.ErrNoKey) {
				s.t.Errorf("%s: DiskKey returns %v", b.Name, err)
			}
			if err := b.Core().DiskLock.Approve("", id); !errors.Is(err, disklock.ErrNoRequest) {
				s.t.Errorf("%s: Approve returns %v", b.Name, err)
			}
			if got := b.Core().DiskLock.BoxStatus(id).State; got != disklock.StateLocked {
				s.t.Errorf("%s: the last state of the stolen box is %s", b.Name, got)
			}
		}
	})
}

// trialTarget follows the contract of [update.InstallTarget] without storing the release.
type trialTarget struct{ isOnTrial atomic.Bool }

func (t *trialTarget) OnTrial() (bool, error)            { return t.isOnTrial.Load(), nil }
func (t *trialTarget) CheckTrialSupport() error          { return nil }
func (t *trialTarget) WriteRelease(*bundle.Reader) error { return nil }
func (t *trialTarget) ScheduleTrial(bundle.Header) error { t.isOnTrial.Store(true); return nil }
func (t *trialTarget) ConfirmRunningRelease() error      { t.isOnTrial.Store(false); return nil }

func (s lockStory) installUpdate(b *appliancetest.Box, number uint64) {
	s.t.Helper()
	h := bundle.Header{Board: layout.AMD64, ReleaseName: "0.2", ReleaseNumber: number, MaxFormatLevel: layout.FormatLevel, Cmdlines: bundle.KernelCmdlines{UEFISlotA: "a", UEFISlotB: "b"}}
	for _, name := range []string{"boot/vmlinuz", "root"} {
		h.Files = append(h.Files, bundle.File{Name: name, Size: int64(len(name)), SHA256: sha256.Sum256([]byte(name))})
	}
	var file bytes.Buffer
	must(s.t, bundle.Write(&file, h, updatetest.SigningKey(), func(name string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(name)), nil }))
	b.NewBrowser().Do(http.MethodPut, "/update", &file, "Authorization", appliancetest.BasicAuth(b.KeeperLogin, appliancetest.PasswordFor(b.KeeperLogin))).WantStatus(http.StatusOK)
	s.WaitUntil(b.Name+" stops for the update", time.Minute, func() bool { return !b.IsOpen() })
}

func TestEncryption_UpdateTrialNeedsNoPerson(t *testing.T) {
	var target trialTarget
	withLockStory(t, appliancetest.Config{ModifyConfig: func(b *appliancetest.Box, cfg *core.Config) {
		if b.Name == "mill" {
			if target.isOnTrial.Load() {
				cfg.HTTPAddr = "" // the health check cannot reach a simulated listener
			}
			running := layout.ReleaseInfo{Board: layout.AMD64, ReleaseName: "0.1", ReleaseNumber: 1, FormatLevel: layout.FormatLevel}
			cfg.UpdateConfig = &update.Config{InstallTarget: &target, RunningRelease: running, TrustedKeys: updatetest.NewStamp(1).TrustedKeys}
		}
	}}, func(s lockStory) {
		s.EnableLocking(s.oak)
		s.installUpdate(s.mill, 2)
		s.powerCycle(s.mill)
		s.mustOpen(s.mill)
		s.WaitUntil("mill confirms the update", time.Minute, func() bool { return !target.isOnTrial.Load() })

		s.powerCycle(s.mill)
		s.mustOpen(s.mill)
		s.oak.Stop()
		s.installUpdate(s.mill, 3)
		s.mustStartWithoutHelp(s.mill)
	})
}

// unreadableSlots is the install target of a box whose boot partition is damaged.
type unreadableSlots struct{ trialTarget }

func (*unreadableSlots) OnTrial() (bool, error) { return false, io.ErrUnexpectedEOF }

func TestEncryption_DoesNotWaitForUnreadableBootSlots(t *testing.T) {
	withLockStory(t, appliancetest.Config{ModifyConfig: func(b *appliancetest.Box, cfg *core.Config) {
		if b.Name == "mill" {
			running := layout.ReleaseInfo{Board: layout.AMD64, ReleaseName: "0.1", ReleaseNumber: 1, FormatLevel: layout.FormatLevel}
			cfg.UpdateConfig = &update.Config{InstallTarget: new(unreadableSlots), RunningRelease: running}
		}
	}}, func(s lockStory) {
		s.EnableLocking(s.oak)
		s.powerCycle(s.mill)
		s.mustOpen(s.mill)
	})
}

func TestEncryption_MergeKeepsOldCodeUntilNewOneIsConfirmed(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		elm := appliancetest.StartBoxWithCircle(s.Env, "elm", "Elm Lane", "Ducks", "cleo", s.Net.AddMachine())
		into := elm.Circle().Roster().Circle()
		mergestest.RequestMerge(s.Env, s.oak, elm, elm.CreateTicket(), "yes")
		s.mill.LoggedInBrowser("bert").PostForm("/circle/joining/yes", "into", string(into), "password", appliancetest.PasswordFor("bert"))
		s.WaitUntil("elm has the records of both boxes", 5*time.Minute, func() bool {
			boxes := elm.Core().DiskLock.Status().Boxes
			return len(slices.DeleteFunc(boxes, func(b disklock.BoxStatus) bool { return b.State != disklock.StateLocked })) == 2
		})
		s.WaitForReplication(3, 3*time.Minute)
		s.oak.Stop()
		s.powerCycle(s.mill) // elm helps although nobody has turned locking on in its circle
		s.mustOpen(s.mill)
		s.WaitUntil("the two remaining boxes have a leader", time.Minute, func() bool { return s.mill.RaftNode().ReadBarrier(s.t.Context()) == nil })
		s.mustAccept(s.mill, 3, true, "cleo")
		elm.Stop()
		s.powerCycle(s.mill)
		s.unlockWith(s.mill, s.code)

		elm.Start()
		s.oak.Start()
		s.mustOpen(s.oak)
		s.WaitForReplication(3, 3*time.Minute)
		s.mill.WaitForLockState(disklock.StateLocked)
		newCode := s.EnableLocking(elm)
		elm.Stop()
		s.oak.Stop()
		s.powerCycle(s.mill)
		s.mustRefuse(s.mill, s.code)
		s.unlockWith(s.mill, newCode)
	})
}

func TestEncryption_LockedBoxCanBeReset(t *testing.T) {
	withLockedBoxes(t, func(s lockStory) {
		s.oak.Destroy()
		s.mill.BootDir = s.t.TempDir()
		must(s.t, os.WriteFile(filepath.Join(s.mill.BootDir, "redhen-anew.txt"), nil, 0o600))
		s.powerCycle(s.mill)
		s.mill.WaitOpen()
		archived, _ := filepath.Glob(filepath.Join(s.mill.StateDir, "former-*", statedir.KeySlotsFile))
		if info := s.mill.BoxInfo(); info.IsClaimed || !info.DegradedReason.IsZero() || len(archived) != 1 {
			s.t.Errorf("after the reset: %+v, archived key slots %q", info, archived)
		}
	})
}
