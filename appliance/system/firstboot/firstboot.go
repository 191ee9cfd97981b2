// Package firstboot does what the settings on a card ask of a box: begin a circle, join
// one with a gift's ticket, set a forgotten password. It goes on in the background for
// as long as it takes, and says in words how far it is. Nothing that is on a card keeps
// a box from running.
package firstboot

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/images/layout"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/seed"
	"redhen/raftnode/fsm/circlestate"
)

// Circle is what a card can ask for; *circle.Circle does it.
type Circle interface {
	IsClaimed() bool
	Accounts() ([]circlestate.Account, error)
	Create(ctx context.Context, name string, place circle.BoxLocation, keeper circle.UserDetails) error
	JoinGift(ctx context.Context, s seed.Seed, progress func(pair.JoinProgress)) error
	ResetPassword(ctx context.Context, login, password string) error
}

var _ Circle = (*circle.Circle)(nil)

// Config is what a Start works with. All but Card, Found and Logger are needed.
type Config struct {
	Card           seed.Volume // the card's FAT partition; nil: there is none
	SeedStore      seed.Store  // where the settings are kept
	Circle         Circle
	SelfBox        func() roster.Box      // this box in the roster, zero while it is in no circle
	CircleChanged  func() <-chan struct{} // closed at the next change of the circle
	BootFaults     []layout.Fault         // what the start of the system found wrong
	NetworkProblem func() NetworkProblem  // why this box is on no network; nil: it always is on one
	Logger         *slog.Logger           // nil: none
}

// NetworkProblem is what keeps a box from every network; zero is nothing.
type NetworkProblem struct {
	MessageKey  string // of the file of words
	MessageArgs []any  // fills in its text
}

// Stage is what a Start is about.
type Stage string

// What a Start can be about. The texts are shown by --json and never change.
const (
	StageIdle                Stage = ""          // the card asked for nothing, or all is done
	StageSearching           Stage = "looking"   // for the giver's box
	StageAwaitingApproval    Stage = "waiting"   // for the giver's yes
	StageJoining             Stage = "entering"  // let in; the circle's records are on their way
	StageCreatingCircle      Stage = "founding"  // a circle begins
	StageNeedsPassword       Stage = "named"     // names are known; a person must choose a password
	StageRefused             Stage = "refused"   // it did not work, and will not by itself
	StageResettingPassword   Stage = "resetting" // a password is being set
	StageAwaitingNewPassword Stage = "ask-reset" // a new password may be chosen on the page, with the code
)

// State is how far a Start is.
type State struct {
	Stage             Stage
	EnglishMessage    string                  // what the box does now, whether anything is lost, what to do, in English; empty for Nothing
	Message           Message                 // the same for a page
	CircleName        string                  // that it is about to join, once known
	VerificationWords []pair.VerificationWord // both sides show the same, while Waiting
	Problems          []Problem               // with the card
	PresetNames       PresetNames             // for forms
	IsGift            bool                    // the box was made for somebody; see Setup.IsGift
	HasClaimCode      bool                    // the code on their paper opens it
}

// IsGiftJoining reports whether the box is a gift on its way to its giver's circle: whoever has it
// in hand need only wait.
func (st State) IsGiftJoining() bool {
	return st.IsGift && (st.Stage == StageSearching || st.Stage == StageAwaitingApproval || st.Stage == StageJoining)
}

// PresetNames are those that a card gives; each may be empty.
type PresetNames struct{ Circle, House, Box, Keeper string }

// Setup carries out what a card says. It is safe for concurrent use.
type Setup struct {
	cfg Config

	mu      sync.Mutex // guards what follows
	seed    seed.Seed
	state   State
	changed chan struct{}
}

// Open takes the settings of the card over, and wipes its secrets. What is wrong with
// the card becomes a problem in the State.
func Open(cfg Config) *Setup {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Setup{cfg: cfg, changed: make(chan struct{})}
	for _, f := range cfg.BootFaults {
		s.state.Problems = append(s.state.Problems, Problem{bootFault: f})
	}
	if cfg.Card == nil {
		var err error
		if s.seed, err = seed.Load(cfg.SeedStore); err != nil && !errors.Is(err, fs.ErrNotExist) {
			cfg.Logger.Warn("settings of the card", "err", err)
		}
		s.state.PresetNames = s.presetNames()
		return s
	}
	r, err := seed.Import(cfg.Card, cfg.SeedStore)
	s.seed = r.Seed
	for _, p := range r.Problems {
		cfg.Logger.Warn("card", "problem", p.String())
		s.state.Problems = append(s.state.Problems, Problem{SeedProblem: p})
	}
	if err != nil {
		cfg.Logger.Error("settings of the card are not kept", "err", err)
		s.state.Problems = append(s.state.Problems, Problem{messageKey: "not-stored"})
	}
	for _, name := range r.NewFiles {
		cfg.Logger.Info("settings taken from the card", "file", name)
	}
	s.state.PresetNames = s.presetNames()
	return s
}

func (s *Setup) presetNames() PresetNames {
	return PresetNames{Circle: s.seed.CircleName, House: s.seed.HouseName, Box: s.seed.BoxName, Keeper: s.seed.KeeperLogin}
}

// Seed returns the settings, secrets included.
func (s *Setup) Seed() seed.Seed {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seed
}

// State returns how far it is. It is its caller's.
func (s *Setup) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.state
	st.HasClaimCode = s.seed.ClaimHash != ""
	st.IsGift = st.HasClaimCode || s.seed.ClaimBlocked
	return st
}

// Changed is closed at the next change of the State.
func (s *Setup) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

func (s *Setup) updateState(fn func(*State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn(&s.state)
	close(s.changed)
	s.changed = make(chan struct{})
}

// setStage replaces what it is about.
func (s *Setup) setStage(stage Stage, t Message) {
	s.updateState(func(st *State) {
		st.Stage, st.VerificationWords = stage, nil
		st.setMessage(t)
	})
}

func (st *State) setMessage(t Message) {
	st.Message, st.EnglishMessage = t, t.Translate(i18n.English())
}

// Message is a sentence in any language; zero is none.
type Message struct {
	key            string // "start.KEY"
	args           []any
	reason         *circle.Explanation // fills in {why}
	networkProblem NetworkProblem      // is said instead
}

// Translate says it in a language.
func (t Message) Translate(w *i18n.Translator) string {
	if t.networkProblem.MessageKey != "" {
		return w.Translate(t.networkProblem.MessageKey, t.networkProblem.MessageArgs...)
	}
	if t.key == "" {
		return ""
	}
	args := t.args
	if t.reason != nil {
		args = append(slices.Clone(args), "why", t.reason.Translate(w))
	}
	return w.Translate("start."+t.key, args...)
}

// updateSeed changes the settings and keeps them. When that fails, the box asks for the same
// again after its next start, which does no harm.
func (s *Setup) updateSeed(fn func(*seed.Seed)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.seed
	fn(&s.seed)
	if s.seed.Equal(previous) {
		return
	}
	if err := seed.Save(s.cfg.SeedStore, s.seed); err != nil {
		s.cfg.Logger.Warn("settings are not kept", "err", err)
	}
}

// HasClaimCode reports whether the card came with a claim code on paper.
func (s *Setup) HasClaimCode() bool { return s.Seed().ClaimHash != "" }

// IsGift reports whether the box was made for somebody: no other code than that on their
// paper opens it, and none at all while that cannot be read from the card.
func (s *Setup) IsGift() bool { return s.HasClaimCode() || s.Seed().ClaimBlocked }

// MatchesClaimCode reports whether code is the one that came with the card.
func (s *Setup) MatchesClaimCode(code string) bool { return s.Seed().MatchesClaimCode(code) }

// ClearClaimCode forgets the claim code: it has done its work.
func (s *Setup) ClearClaimCode() {
	s.updateSeed(func(sd *seed.Seed) { sd.ClaimHash, sd.ClaimBlocked = "", false })
}

// Run does what the card asks for, until it is done or ctx ends; it returns nil.
func (s *Setup) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.wipeCardWhenDone(ctx) })
	s.handleResetRequest(ctx)
	switch sd := s.Seed(); {
	case s.cfg.Circle.IsClaimed():
	case sd.Ticket != "":
		s.joinCircle(ctx, sd)
	case sd.CircleName != "" && sd.HouseName != "" && sd.KeeperLogin != "" && sd.KeeperPassword != "":
		s.createCircle(ctx, sd)
	case sd.CircleName != "" || sd.HouseName != "" || sd.KeeperLogin != "":
		s.setStage(StageNeedsPassword, Message{key: "named"})
	}
	s.cleanUpWhenClaimed(ctx)
	return nil
}

// cleanUpWhenClaimed forgets what is used up once the box is in a circle, whoever saw to that.
func (s *Setup) cleanUpWhenClaimed(ctx context.Context) {
	for {
		changed := s.cfg.CircleChanged()
		if s.cfg.Circle.IsClaimed() {
			s.updateSeed(func(sd *seed.Seed) { sd.Ticket, sd.Routes, sd.KeeperPassword = "", nil, "" })
			s.updateState(func(st *State) {
				if st.Stage != StageAwaitingNewPassword && st.Stage != StageResettingPassword {
					st.Stage, st.VerificationWords = StageIdle, nil
					st.setMessage(Message{})
				}
			})
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// cancelWhenClaimed gives a context that ends when the box gets into a circle by another way.
func (s *Setup) cancelWhenClaimed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() { // ends with ctx
		for {
			changed := s.cfg.CircleChanged()
			if s.cfg.Circle.IsClaimed() {
				cancel()
				return
			}
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
		}
	}()
	return ctx, cancel
}

// sleepContext waits, and reports whether ctx still holds.
func sleepContext(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}
