package firstboot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/provision/pair"
	"redhen/provision/seed"
)

// retryDelay is how long it waits before what did not work is tried once more.
const retryDelay = 15 * time.Second

// joinCircle asks until it is let in, or is refused for good.
func (s *Setup) joinCircle(ctx context.Context, sd seed.Seed) {
	ctx, cancel := s.cancelWhenClaimed(ctx)
	defer cancel()
	if sd.HouseName == "" || sd.BoxName == "" {
		s.setStage(StageRefused, Message{key: "no-names"})
		return
	}
	s.setStage(StageSearching, Message{key: "looking"})
	for {
		err := s.cfg.Circle.JoinGift(ctx, sd, s.updateJoinProgress)
		switch refusal, isRefusal := errors.AsType[*pair.RefusalError](err); {
		case err == nil:
			s.setStage(StageJoining, Message{key: "entering"})
			return
		case ctx.Err() != nil:
			return
		case isRefusal:
			why, _ := circle.Explain(refusal)
			s.setStage(StageRefused, Message{key: "refused", reason: &why})
			return
		}
		if why, known := circle.Explain(err); known {
			s.setStage(StageRefused, Message{key: "not-joined", reason: &why})
			return
		}
		s.cfg.Logger.Warn("join by the card", "err", err)
		if !sleepContext(ctx, retryDelay) {
			return
		}
	}
}

// updateJoinProgress puts the progress of joining into words.
func (s *Setup) updateJoinProgress(p pair.JoinProgress) {
	var netProblem NetworkProblem
	if p.Err != nil && s.cfg.NetworkProblem != nil {
		netProblem = s.cfg.NetworkProblem() // a friend is not to blame for a cable that is not in
	}
	s.updateState(func(st *State) {
		st.CircleName, st.VerificationWords = p.CircleName, p.VerificationWords
		switch {
		case p.Stage == pair.StageWaiting:
			st.Stage = StageAwaitingApproval
			st.setMessage(Message{key: "waiting", args: []any{"box", p.InviterName, "circle", p.CircleName}})
		case p.Stage == pair.StageAdmitted:
			st.Stage = StageJoining
			st.setMessage(Message{key: "entering"})
		case p.Stage == pair.StageUpdating:
			st.Stage = StageSearching
			st.setMessage(Message{key: "renewing"})
		case p.Err != nil:
			st.Stage = StageSearching
			st.setMessage(Message{key: "trying", networkProblem: netProblem})
		default:
			st.Stage = StageSearching
			st.setMessage(Message{key: "looking"})
		}
	})
}

// createCircle begins the circle that the card names.
func (s *Setup) createCircle(ctx context.Context, sd seed.Seed) {
	s.setStage(StageCreatingCircle, Message{key: "founding"})
	place := circle.BoxLocation{House: sd.HouseName, Box: sd.BoxName}
	if place.Box == "" {
		place.Box = place.House
	}
	for {
		err := s.cfg.Circle.Create(ctx, sd.CircleName, place, circle.UserDetails{Login: sd.KeeperLogin, Password: string(sd.KeeperPassword)})
		if err == nil || errors.Is(err, circle.ErrInCircle) || ctx.Err() != nil {
			return
		}
		why, known := circle.Explain(err)
		if known && !errors.Is(err, account.ErrHasherBusy) {
			s.setStage(StageRefused, Message{key: "not-founded", reason: &why})
			return
		}
		s.cfg.Logger.Warn("begin a circle by the card", "err", err)
		if !sleepContext(ctx, retryDelay) {
			return
		}
	}
}

// handleResetRequest sets the password of this box's keeper anew, when the card asks for that: who
// can put a file on the card has the box in hand. Without a password on the card it is
// asked for on the page.
func (s *Setup) handleResetRequest(ctx context.Context) {
	sd := s.Seed()
	switch {
	case !sd.PasswordReset.Requested:
		return
	case !s.cfg.Circle.IsClaimed():
		s.updateSeed(func(sd *seed.Seed) { sd.PasswordReset = seed.PasswordReset{} }) // there is nobody yet
		return
	case s.cfg.SelfBox().Gift: // kept by its giver, whose password is none of the card's business
		s.updateSeed(func(sd *seed.Seed) { sd.PasswordReset = seed.PasswordReset{} })
		s.addProblem(Problem{messageKey: "no-keeper"})
		return
	case sd.PasswordReset.NewPassword == "":
		s.setStage(StageAwaitingNewPassword, Message{key: "ask-reset"})
		return
	}
	s.setStage(StageResettingPassword, Message{key: "resetting"})
	for {
		err := s.ResetKeeperPassword(ctx, string(sd.PasswordReset.NewPassword))
		if err == nil || ctx.Err() != nil {
			return
		}
		s.cfg.Logger.Warn("new password by the card", "err", err)
		if errors.Is(err, account.ErrWeakPassword) {
			s.updateSeed(func(sd *seed.Seed) { sd.PasswordReset.NewPassword = "" })
			s.setStage(StageAwaitingNewPassword, Message{key: "weak-reset"})
			return
		}
		if !sleepContext(ctx, retryDelay) {
			return
		}
	}
}

// ResetKeeperPassword sets the password of this box's keeper by the card's word, once.
func (s *Setup) ResetKeeperPassword(ctx context.Context, password string) error {
	login, err := s.KeeperLogin()
	if err != nil {
		return err
	}
	if err := s.cfg.Circle.ResetPassword(ctx, login, password); err != nil {
		return err
	}
	s.updateSeed(func(sd *seed.Seed) { sd.PasswordReset = seed.PasswordReset{} })
	s.setStage(StageIdle, Message{})
	s.cfg.Logger.Info("password set by the card", "account", login)
	return nil
}

// KeeperLogin returns the login name of whoever keeps this box.
func (s *Setup) KeeperLogin() (string, error) {
	accounts, err := s.cfg.Circle.Accounts()
	if err != nil {
		return "", err
	}
	self := s.cfg.SelfBox()
	for _, a := range accounts {
		if a.ID == self.Keeper {
			return a.Name, nil
		}
	}
	return "", fmt.Errorf("%w: the keeper of this box", circle.ErrNoAccount)
}
