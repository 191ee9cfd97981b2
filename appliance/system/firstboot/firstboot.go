// Package firstboot carries out the settings that a box finds on its SD card. The settings can ask
// the box to create a circle, to join one, or to reset a forgotten password. To join, the box uses
// the ticket (an invitation) of a gift, which is a box that was prepared for someone else.
//
// The work continues in the background for as long as it takes, and its progress is available as
// translatable messages. Nothing on a card can prevent the box from running.
package firstboot

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"sync"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/images/layout"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// CircleOperations lists the operations that an SD card can request. [circle.Circle] implements it.
type CircleOperations interface {
	IsClaimed() bool
	Accounts() ([]circlestate.Account, error)
	Create(ctx context.Context, name string, place circle.BoxLocation, keeper circle.UserDetails) error
	JoinGift(ctx context.Context, s bootconfig.Settings, progress func(pair.JoinProgress)) error
	ResetPassword(ctx context.Context, login, password string) error
}

var _ CircleOperations = (*circle.Circle)(nil)

// Config configures a [Setup]. All fields except BootPartition, Survivor, BootFaults,
// NetworkProblem and Logger are required.
type Config struct {
	BootPartition         bootconfig.Volume        // FAT partition of the SD card; nil if there is none
	ImportedSettingsStore bootconfig.SettingsStore // stores the imported settings
	CircleOperations      CircleOperations
	Survivor              Survivor
	OwnRosterEntry        func() roster.Box      // this box's entry in the circle's member list; zero outside a circle
	CircleChanged         func() <-chan struct{} // the channel is closed when the circle next changes
	BootFaults            []layout.BootFault     // problems found while the system booted
	NetworkProblem        func() NetworkProblem  // why the box is offline; nil means it never is
	Logger                *slog.Logger           // nil discards logs
}

// NetworkProblem describes why a box has no network connection. The zero value means that there is
// no problem.
type NetworkProblem struct {
	MessageKey  string // key in the message catalog
	MessageArgs []any  // arguments of the message
}

// Stage is the stage that the first-boot setup has reached.
type Stage string

// The stages of the setup. The values appear in the output of --json and must never change.
const (
	StageIdle                Stage = ""          // the card requested nothing, or everything is done
	StageSearchingForGiver   Stage = "looking"   // searching for the box that invited this one
	StageAwaitingApproval    Stage = "waiting"   // waiting for the person who gave away this box to approve its joining
	StageJoining             Stage = "entering"  // admitted, and receiving the circle state
	StageCreatingCircle      Stage = "founding"  // creating a new circle
	StageNeedsPassword       Stage = "named"     // the card supplied the names, but a user must choose a password
	StageFailedPermanently   Stage = "refused"   // failed, and will not be retried
	StageResettingPassword   Stage = "resetting" // a password is being set
	StageAwaitingNewPassword Stage = "ask-reset" // a user who enters the code that the box displays may choose a new password in the web UI
)

// State is the progress of the first-boot setup.
type State struct {
	Stage             Stage
	EnglishMessage    string                  // status text that tells the user what is happening, what is lost and what to do; empty when idle
	Message           Message                 // translatable form of EnglishMessage, for the web UI
	CircleName        string                  // the circle that the box is joining, once known
	VerificationWords []pair.VerificationWord // shown by this box and the inviting box while approval is pending
	CardProblems      []Problem               // problems with the SD card
	PresetNames       PresetNames             // circle, house, box and keeper names from the SD card, to prefill forms
	InviterID         ident.BoxID             // the box that issued the SD card's ticket, while this box is joining
	IsGift            bool                    // the box was prepared as a gift for someone else; see [Setup.IsGift]
	HasClaimCode      bool                    // the gift's recipient can take ownership of the box with a printed code
}

// IsGiftJoining reports whether the box was prepared as a gift and is still joining the circle of
// the person who gave it. In that case the recipient has nothing to do but wait.
func (st State) IsGiftJoining() bool {
	return st.IsGift && (st.Stage == StageSearchingForGiver || st.Stage == StageAwaitingApproval || st.Stage == StageJoining)
}

// PresetNames holds the names from the SD card. Each of them may be empty.
type PresetNames struct {
	Circle, House, Box, Keeper string
	Recipient                  string // the full name of a gift's recipient
}

// Setup carries out the settings from an SD card. It is safe for concurrent use.
type Setup struct {
	cfg Config

	resetSlot chan struct{} // capacity 1; held during an attempt to carry out the card's password reset

	mu               sync.Mutex // guards the fields below
	importedSettings bootconfig.Settings
	state            State
	stateChanged     chan struct{}
}

// Open imports the settings from the SD card. Problems with the card are recorded in the [State].
// [Setup.Run] wipes the secrets from the card later.
func Open(cfg Config) *Setup {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Setup{cfg: cfg, resetSlot: make(chan struct{}, 1), stateChanged: make(chan struct{})}
	for _, f := range cfg.BootFaults {
		s.state.CardProblems = append(s.state.CardProblems, Problem{bootFault: f})
	}
	if cfg.BootPartition == nil {
		var err error
		if s.importedSettings, err = bootconfig.Load(cfg.ImportedSettingsStore); err != nil && !errors.Is(err, fs.ErrNotExist) {
			cfg.Logger.Warn("cannot load stored card settings", "err", err)
		}
		s.state.PresetNames = s.presetNames()
		return s
	}
	r, err := bootconfig.Import(cfg.BootPartition, cfg.ImportedSettingsStore)
	s.importedSettings = r.Settings
	for _, p := range r.Problems {
		cfg.Logger.Warn("problem with card settings", "problem", p.String())
		s.state.CardProblems = append(s.state.CardProblems, Problem{SettingsProblem: p})
	}
	if err != nil {
		cfg.Logger.Error("cannot store card settings", "err", err)
		s.state.CardProblems = append(s.state.CardProblems, Problem{messageKey: "not-stored"})
	}
	for _, name := range r.NewlyImportedFiles {
		cfg.Logger.Info("imported settings from the card", "file", name)
	}
	s.state.PresetNames = s.presetNames()
	return s
}

func (s *Setup) presetNames() PresetNames {
	sd := s.importedSettings
	return PresetNames{Circle: sd.CircleName, House: sd.HouseName, Box: sd.BoxName, Keeper: sd.KeeperLogin, Recipient: sd.GiftHints.RecipientName}
}

// ImportedSettings returns the settings that were imported from the SD card, including secrets.
func (s *Setup) ImportedSettings() bootconfig.Settings {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.importedSettings
}

// State returns a snapshot of the progress. The caller owns the returned value.
func (s *Setup) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.state
	st.HasClaimCode = s.importedSettings.ClaimCodeHash != ""
	st.IsGift = st.HasClaimCode || s.importedSettings.ClaimBlocked
	return st
}

// Changed returns a channel that is closed at the next change of the [State].
func (s *Setup) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stateChanged
}

// updateState applies fn to the state and signals the change.
func (s *Setup) updateState(fn func(*State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn(&s.state)
	close(s.stateChanged)
	s.stateChanged = make(chan struct{})
}

// setStage sets the first-boot stage and the message t that describes it to the user. It also
// clears the verification words, which are shown only while a request to join awaits approval.
func (s *Setup) setStage(stage Stage, t Message) {
	s.updateState(func(st *State) {
		st.Stage, st.VerificationWords = stage, nil
		st.setMessage(t)
	})
}

func (st *State) setMessage(t Message) {
	st.Message, st.EnglishMessage = t, t.Translate(i18n.English())
}

// Message is a translatable message. The zero value is the empty message.
type Message struct {
	translationKey string // selects the translation "start." + key in the message catalog
	args           []any
	reason         *i18n.Error    // if set, its translation fills the message's {why} placeholder
	networkProblem NetworkProblem // if set, it is shown instead of this message
}

// IsSearching reports whether the message says only that the inviting box has not answered yet.
func (m Message) IsSearching() bool {
	return (m.translationKey == "looking" || m.translationKey == "trying") && m.networkProblem.MessageKey == ""
}

// Translate returns the message in the language of w.
func (m Message) Translate(w *i18n.Translator) string {
	if m.networkProblem.MessageKey != "" {
		return w.Translate(m.networkProblem.MessageKey, m.networkProblem.MessageArgs...)
	}
	if m.translationKey == "" {
		return ""
	}
	args := m.args
	if m.reason != nil {
		args = append(slices.Clone(args), "why", m.reason.Translate(w))
	}
	return w.Translate("start."+m.translationKey, args...)
}

// updateImportedSettings applies fn to the settings that were imported from the SD card and saves
// them. If saving fails, the box repeats the card's request after its next start, which is
// harmless.
func (s *Setup) updateImportedSettings(fn func(*bootconfig.Settings)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.importedSettings
	fn(&s.importedSettings)
	if s.importedSettings.Equal(previous) {
		return
	}
	if err := bootconfig.Save(s.cfg.ImportedSettingsStore, s.importedSettings); err != nil {
		s.cfg.Logger.Warn("cannot save imported settings", "err", err)
	}
}

// HasClaimCode reports whether the SD card came with a claim code, the printed code with which the
// recipient of a gift box takes ownership of it.
func (s *Setup) HasClaimCode() bool { return s.ImportedSettings().ClaimCodeHash != "" }

// IsGift reports whether the box was prepared as a gift for someone else. The recipient can take
// ownership of such a box only by entering the printed claim code that came with it. If the hash of
// that code cannot be read from the SD card, the box still counts as a gift, and no code is
// accepted.
func (s *Setup) IsGift() bool { return s.HasClaimCode() || s.ImportedSettings().ClaimBlocked }

// MatchesClaimCode reports whether code is the printed code with which the recipient of this gift
// box takes ownership of it. The code is checked against the settings from the SD card.
func (s *Setup) MatchesClaimCode(code string) bool {
	return s.ImportedSettings().MatchesClaimCode(code)
}

// ClearClaimCode discards the hash of the printed claim code after the recipient of a gift box has
// used the code to take ownership.
func (s *Setup) ClearClaimCode() {
	s.updateImportedSettings(func(sd *bootconfig.Settings) { sd.ClaimCodeHash, sd.ClaimBlocked = "", false })
}

// Run carries out the requests on the SD card until they are done or ctx is done. It always returns
// nil.
func (s *Setup) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.wipeCardSecretsWhenDone(ctx) })
	s.handlePasswordResetRequest(ctx)
	switch sd := s.ImportedSettings(); {
	case s.cfg.CircleOperations.IsClaimed():
	case sd.JoinTicket != "":
		s.joinCircle(ctx, sd)
	case sd.CircleName != "" && sd.HouseName != "" && sd.KeeperLogin != "" && sd.KeeperPassword != "":
		s.createCircle(ctx, sd)
	case sd.CircleName != "" || sd.HouseName != "" || sd.KeeperLogin != "":
		s.setStage(StageNeedsPassword, Message{translationKey: "named"})
	}
	s.discardSetupSettingsWhenClaimed(ctx)
	return nil
}

// discardSetupSettingsWhenClaimed waits until the box is in a circle, by whatever means. It then discards the SD
// card settings that were needed only to create or join a circle, such as the invitation and the
// keeper's password.
func (s *Setup) discardSetupSettingsWhenClaimed(ctx context.Context) {
	for {
		changed := s.cfg.CircleChanged()
		if s.cfg.CircleOperations.IsClaimed() {
			s.updateImportedSettings(func(sd *bootconfig.Settings) {
				sd.JoinTicket, sd.InviterRoutes, sd.KeeperPassword, sd.GiftHints = "", nil, "", sd.GiftHints.WithoutRoutes()
			})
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

// cancelWhenClaimed returns a context that is cancelled when the box becomes part of a circle by
// any means.
func (s *Setup) cancelWhenClaimed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() { // ends when ctx is done
		for {
			changed := s.cfg.CircleChanged()
			if s.cfg.CircleOperations.IsClaimed() {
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
