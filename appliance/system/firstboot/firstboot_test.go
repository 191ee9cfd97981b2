package firstboot

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/provision/bootconfig"
	"redhen/provision/bootconfig/imager/imagertest"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// fakeCircle is a circle without other boxes. It records the calls and returns preset results.
type fakeCircle struct {
	mu            sync.Mutex // guards the fields below
	claimed       bool
	self          roster.Box
	createCalls   []string
	joinCalls     []bootconfig.Settings
	resetCalls    []string
	nextErrs      []error // one result per call; nil once they are used up
	progressSteps []pair.JoinProgress
	blockJoin     bool // makes JoinGift block until its context is done
	changed       chan struct{}
}

func newFakeCircle() *fakeCircle { return &fakeCircle{changed: make(chan struct{})} }

func (f *fakeCircle) IsClaimed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.claimed
}

func (f *fakeCircle) markClaimed() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.claimed = true
	close(f.changed)
	f.changed = make(chan struct{})
}

func (f *fakeCircle) News() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.changed
}

func (f *fakeCircle) Self() roster.Box { return f.self }

func (f *fakeCircle) Accounts() ([]circlestate.Account, error) {
	return []circlestate.Account{{ID: "a", LoginName: "anna"}, {ID: "b", LoginName: "ben"}}, nil
}

// recordCall records a call and returns the next preset error.
func (f *fakeCircle) recordCall(record func()) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	record()
	if len(f.nextErrs) == 0 {
		return nil
	}
	err := f.nextErrs[0]
	f.nextErrs = f.nextErrs[1:]
	return err
}

func (f *fakeCircle) Create(_ context.Context, name string, place circle.BoxLocation, p circle.UserDetails) error {
	err := f.recordCall(func() {
		f.createCalls = append(f.createCalls, strings.Join([]string{name, place.HouseName, place.BoxName, p.LoginName, p.Password}, "/"))
	})
	if err == nil {
		f.markClaimed()
	}
	return err
}

func (f *fakeCircle) JoinGift(ctx context.Context, s bootconfig.Settings, progress func(pair.JoinProgress)) error {
	for _, p := range f.progressSteps {
		progress(p)
	}
	if f.blockJoin {
		<-ctx.Done()
		return ctx.Err()
	}
	err := f.recordCall(func() { f.joinCalls = append(f.joinCalls, s) })
	if err == nil {
		f.markClaimed()
	}
	return err
}

func (f *fakeCircle) ResetPassword(_ context.Context, login, password string) error {
	return f.recordCall(func() { f.resetCalls = append(f.resetCalls, login+"/"+password) })
}

// testBox is a box with an SD card. It can be started repeatedly.
type testBox struct {
	t                 *testing.T
	cardDir, stateDir string
	circle            *fakeCircle
	networkProblem    NetworkProblem
}

func newTestBox(t *testing.T, files map[string]string) *testBox {
	b := &testBox{t: t, cardDir: t.TempDir(), stateDir: t.TempDir(), circle: newFakeCircle()}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(b.cardDir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

// start starts the box and waits until all its goroutines are blocked. Calling stop shuts it down.
func (b *testBox) start() (s *Setup, stop func()) {
	b.t.Helper()
	s = Open(Config{
		BootPartition: bootconfig.DirVolume(b.cardDir), ImportedSettingsStore: bootconfig.FileStore(filepath.Join(b.stateDir, "seed.toml")),
		CircleOperations: b.circle, OwnRosterEntry: b.circle.Self, CircleChanged: b.circle.News,
		NetworkProblem: func() NetworkProblem { return b.networkProblem },
	})
	ctx, cancel := context.WithCancel(b.t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	synctest.Wait()
	return s, func() {
		cancel()
		if err := <-done; err != nil {
			b.t.Error(err)
		}
	}
}

// checkStage checks the current stage, and that its message contains text.
func checkStage(t *testing.T, s *Setup, stage Stage, text string) {
	t.Helper()
	if st := s.State(); st.Stage != stage || !strings.Contains(st.EnglishMessage, text) || stage != StageIdle && st.EnglishMessage == "" {
		t.Errorf("got %q %q, want %q %q", st.Stage, st.EnglishMessage, stage, text)
	}
}

func newGiftSettings(t *testing.T) bootconfig.Settings {
	t.Helper()
	s := bootconfig.Settings{HouseName: "Mill Lane", BoxName: "mill", KeeperLogin: "ben", ClaimCodeHash: bootconfig.HashClaimCode("ABCD-2345")}
	s.JoinTicket = bootconfig.Secret(fakeTicketText(t))
	return s
}

func TestSetup_CreatesCircleFromCard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, map[string]string{"redhen.toml": "circle = \"Hens\"\nhouse = \"Mill Lane\"\nkeeper = \"anna\"\npassword = \"three brown hens\"\n"})
		b.circle.nextErrs = []error{errors.New("disk is busy"), account.ErrHasherBusy}
		s, stop := b.start()
		checkStage(t, s, StageCreatingCircle, "Creating the circle")
		time.Sleep(time.Minute)
		synctest.Wait()
		checkStage(t, s, StageIdle, "")
		if want := "Hens/Mill Lane/Mill Lane/anna/three brown hens"; len(b.circle.createCalls) != 3 || b.circle.createCalls[2] != want {
			t.Errorf("got %q, want the third to be %q", b.circle.createCalls, want)
		}
		stop()
		if sd := s.ImportedSettings(); sd.KeeperPassword != "" || sd.CircleName != "Hens" {
			t.Errorf("the password is kept: %v", sd.KeeperPassword != "")
		}
		checkSecretWiped(t, b, "three brown hens")
		_, stop = b.start()
		stop()
		if len(b.circle.createCalls) != 3 {
			t.Error("begun again at the next start")
		}
	})
}

// checkSecretWiped fails the test if the secret is on the SD card or in the stored settings.
func checkSecretWiped(t *testing.T, b *testBox, secret string) {
	t.Helper()
	for _, dir := range []string{b.cardDir, b.stateDir} {
		files, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			content, err := os.ReadFile(filepath.Join(dir, f.Name()))
			if err != nil || strings.Contains(string(content), secret) {
				t.Errorf("%s holds the secret; %v", f.Name(), err)
			}
		}
	}
}

func TestSetup_WaitsForUserWithoutPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, map[string]string{"redhen.toml": "circle = \"Hens\"\nhouse = \"Mill Lane\"\nkeeper = \"anna\"\n"})
		s, stop := b.start()
		defer stop()
		checkStage(t, s, StageNeedsPassword, "don’t include a password")
		if got := s.State().PresetNames; got != (PresetNames{Circle: "Hens", House: "Mill Lane", Keeper: "anna"}) {
			t.Errorf("names %+v", got)
		}
		changed := s.Changed()
		b.circle.markClaimed() // a user created the circle in the web UI
		<-changed
		checkStage(t, s, StageIdle, "")
	})
}

func TestSetup_ImagerUserRequestsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, imagertest.Tutorial("oak-street").Files(""))
		s, stop := b.start()
		defer stop()
		if st := s.State(); st.Stage != StageIdle || len(st.CardProblems) > 0 || st.PresetNames != (PresetNames{Box: "oak-street"}) {
			t.Errorf("want only the name of the box, got %+v", st)
		}
	})
}

func TestSetup_CreatesCircleForImagerUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := imagertest.Tutorial("attic").Files("")
		files["redhen.toml"] = "circle = \"Hens\"\nhouse = \"Mill Lane\"\npassword = \"three brown hens\"\n"
		b := newTestBox(t, files)
		_, stop := b.start()
		stop()
		if want := "Hens/Mill Lane/attic/anna/three brown hens"; len(b.circle.createCalls) != 1 || b.circle.createCalls[0] != want {
			t.Errorf("got %q, want %q", b.circle.createCalls, want)
		}
		checkSecretWiped(t, b, imagertest.PasswordHash)
	})
}

func TestSetup_GiftJoinsAutomatically(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sd := newGiftSettings(t)
		b := newTestBox(t, map[string]string{"redhen.toml": string(bootconfig.EncodeTOML(sd))})
		b.circle.blockJoin = true
		b.circle.progressSteps = []pair.JoinProgress{{JoinStage: pair.StageConnecting}}
		s, stop := b.start()
		checkStage(t, s, StageSearchingForGiver, "Looking for your friend’s box")
		if !s.HasClaimCode() || !s.MatchesClaimCode("abcd 2345") || s.MatchesClaimCode("ABCD-2346") {
			t.Error("the code of the gift card is not known")
		}
		stop() // simulates a power cut
		b.circle.progressSteps = append(b.circle.progressSteps, pair.JoinProgress{LastAttemptErr: errors.New("no link")})
		s, stop = b.start()
		checkStage(t, s, StageSearchingForGiver, "isn’t responding yet")
		stop()
		b.networkProblem = NetworkProblem{MessageKey: "network-problem.cable"}
		s, stop = b.start()
		checkStage(t, s, StageSearchingForGiver, "No network cable is plugged in")
		stop()
		b.circle.progressSteps = append(b.circle.progressSteps, pair.JoinProgress{JoinStage: pair.StageAwaitingApproval, CircleName: "Hens", InviterBoxName: "oak", VerificationWords: []pair.VerificationWord{{Emoji: "x", Text: "hen"}}})
		s, stop = b.start()
		checkStage(t, s, StageAwaitingApproval, "Found oak in the circle Hens")
		if st := s.State(); len(st.VerificationWords) != 1 || st.CircleName != "Hens" {
			t.Errorf("got %+v", st)
		}
		stop()
		b.circle.blockJoin = false
		s, stop = b.start()
		checkStage(t, s, StageIdle, "")
		if n := len(b.circle.joinCalls); n != 1 || !b.circle.joinCalls[0].Equal(sd) {
			t.Errorf("joined %d times", n)
		}
		checkSecretWiped(t, b, string(sd.JoinTicket))
		if !s.MatchesClaimCode("ABCD-2345") {
			t.Error("the code of the gift card is forgotten too early")
		}
		s.ClearClaimCode()
		stop()
		if s, stop = b.start(); s.HasClaimCode() || s.ImportedSettings().JoinTicket != "" {
			t.Error("what is used up comes back at the next start")
		}
		stop()
	})
}

func TestSetup_RetriesExpiredGiftUntilExtended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sd := newGiftSettings(t)
		sd.GiftHints = bootconfig.GiftHints{RecipientName: "Ben Weiß", InviterAddress: "anna.example.org:4717", DirectoryNodes: []string{"203.0.113.7:6881"}}
		b := newTestBox(t, map[string]string{"redhen.toml": string(bootconfig.EncodeTOML(sd))})
		b.circle.nextErrs = []error{&pair.RefusalError{Code: pair.CodeTicketExpired}}
		s, stop := b.start()
		defer stop()
		checkStage(t, s, StageSearchingForGiver, "Extend for 30 days")
		time.Sleep(expiredRetryDelay)
		synctest.Wait()
		checkStage(t, s, StageIdle, "")
		if h := s.ImportedSettings().GiftHints; h.RecipientName != "Ben Weiß" || h.InviterAddress != "" || h.DirectoryNodes != nil {
			t.Errorf("after joining, the hints are %+v", h)
		}
	})
}

func TestSetup_ReportsWhyGiftWasRefused(t *testing.T) {
	for want, err := range map[string]error{
		"cancelled": &pair.RefusalError{Code: pair.CodeTicketRevoked}, "house name or username is already taken": &pair.RefusalError{Code: pair.CodeNameTaken},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newTestBox(t, map[string]string{"redhen.toml": string(bootconfig.EncodeTOML(newGiftSettings(t)))})
			b.circle.nextErrs = []error{errors.New("disk is busy"), err}
			s, stop := b.start()
			defer stop()
			time.Sleep(time.Hour)
			synctest.Wait()
			checkStage(t, s, StageFailedPermanently, want)
			if len(b.circle.joinCalls) != 2 {
				t.Errorf("asked %d times, want to be refused once", len(b.circle.joinCalls))
			}
		})
	}
}

func TestSetup_GiftWithoutNamesDoesNotJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sd := newGiftSettings(t)
		sd.BoxName = ""
		b := newTestBox(t, map[string]string{"redhen.toml": string(bootconfig.EncodeTOML(sd))})
		s, stop := b.start()
		defer stop()
		checkStage(t, s, StageFailedPermanently, "no name for the house or box")
	})
}

// TestSetup_StopsSearchingWhenClaimed checks that a box that was prepared as a gift stops searching
// for the box that invited it when a user creates a new circle on it instead.
func TestSetup_StopsSearchingWhenClaimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, map[string]string{"redhen.toml": string(bootconfig.EncodeTOML(newGiftSettings(t)))})
		b.circle.blockJoin = true
		s, stop := b.start()
		defer stop()
		b.circle.markClaimed()
		synctest.Wait()
		checkStage(t, s, StageIdle, "")
		if s.ImportedSettings().JoinTicket != "" {
			t.Error("the ticket is kept")
		}
	})
}

func TestSetup_ResetsPasswordFromCard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, map[string]string{"redhen-reset.txt": "password: three brown hens\n"})
		b.circle.claimed, b.circle.self.KeeperID = true, "b"
		b.circle.nextErrs = []error{raftnode.ErrPartitioned}
		s, stop := b.start()
		checkStage(t, s, StageResettingPassword, "enough houses")
		time.Sleep(time.Minute)
		synctest.Wait()
		checkStage(t, s, StageIdle, "")
		stop()
		if got := b.circle.resetCalls; len(got) != 2 || got[1] != "ben/three brown hens" {
			t.Errorf("got %q", got)
		}
		checkSecretWiped(t, b, "three brown hens")
		_, stop = b.start()
		stop()
		if len(b.circle.resetCalls) != 2 {
			t.Error("set again at the next start")
		}
	})
}

func TestSetup_AsksForNewPasswordInWebUI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, content := range []string{"please\n", "password: password\n"} { // no password, and a very common one
			b := newTestBox(t, map[string]string{"redhen-reset.txt": content})
			b.circle.claimed, b.circle.self.KeeperID = true, "a"
			b.circle.nextErrs = []error{account.ErrWeakPassword}
			s, stop := b.start()
			checkStage(t, s, StageAwaitingNewPassword, "using the code")
			stop()
			s, stop = b.start() // the request survives a restart
			checkStage(t, s, StageAwaitingNewPassword, "using the code")
			b.circle.nextErrs = nil
			if err := s.ResetKeeperPassword(t.Context(), "five white hens"); err != nil {
				t.Error(err)
			}
			if got := b.circle.resetCalls; len(got) == 0 || got[len(got)-1] != "anna/five white hens" {
				t.Errorf("got %q", got)
			}
			checkStage(t, s, StageIdle, "")
			stop()
		}
	})
}

// TestSetup_IgnoresResetOnGiftOrNewBox checks two cases in which a password reset request on the SD
// card must be ignored. Someone who receives a box as a gift must not be able to set the password
// of the giver, who is still its keeper. A new box has no password to reset.
func TestSetup_IgnoresResetOnGiftOrNewBox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, map[string]string{"redhen-reset.txt": "password: three brown hens\n"})
		b.circle.claimed, b.circle.self = true, roster.Box{KeeperID: "a", IsUnclaimedGift: true}
		s, stop := b.start()
		if got := s.State().TranslateProblems(nil); len(b.circle.resetCalls) != 0 || len(got) != 1 || !strings.Contains(got[0], "this gift box isn’t set up yet") {
			t.Errorf("set %q, problems %q", b.circle.resetCalls, got)
		}
		stop()
		b = newTestBox(t, map[string]string{"redhen-reset.txt": "password: three brown hens\n"})
		s, stop = b.start()
		b.circle.markClaimed()
		synctest.Wait()
		stop()
		if s.ImportedSettings().PasswordReset.Requested || len(b.circle.resetCalls) != 0 {
			t.Errorf("set %q", b.circle.resetCalls)
		}
	})
}

// TestSetup_ReportsCardProblems checks that the box runs and reports the problem, whatever is on
// the SD card.
func TestSetup_ReportsCardProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, map[string]string{"redhen.toml": "ticket = 7\nwhat is this\n", "redhen-notes.txt": "x"})
		s, stop := b.start()
		if got := strings.Join(s.State().TranslateProblems(nil), "; "); !strings.Contains(got, "redhen.toml, line 2") || !strings.Contains(got, "redhen-notes.txt") {
			t.Errorf("got %s", got)
		}
		checkStage(t, s, StageIdle, "")
		stop()
		b.cardDir = filepath.Join(b.cardDir, "missing")
		s, stop = b.start()
		if got := s.State().TranslateProblems(nil); len(got) != 1 {
			t.Errorf("a card that cannot be read: %q", got)
		}
		stop()
		b = newTestBox(t, map[string]string{"redhen.toml": "house = \"Mill Lane\"\n"})
		b.stateDir = filepath.Join(b.stateDir, "missing")
		s, stop = b.start()
		if got := s.State().TranslateProblems(nil); len(got) != 1 || !strings.Contains(got[0], "couldn’t be saved") {
			t.Errorf("a disk that cannot be written: %q", got)
		}
		stop()
	})
}

func TestSetup_IsIdleWithoutCard(t *testing.T) {
	s := Open(Config{ImportedSettingsStore: bootconfig.FileStore(filepath.Join(t.TempDir(), "seed.toml")), CircleOperations: newFakeCircle()})
	if st := s.State(); st.Stage != StageIdle || len(st.CardProblems) != 0 || s.HasClaimCode() || s.MatchesClaimCode("") {
		t.Errorf("got %+v", st)
	}
}
