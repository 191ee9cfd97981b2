package firstboot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/bootconfig"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
	"redhen/provision/sleep"
)

// actionRetryDelay is the delay before a failed action is retried.
const actionRetryDelay = 15 * time.Second

// expiredRetryDelay is the delay before a gift presents its expired ticket again.
const expiredRetryDelay = time.Minute

// joinCircle asks to join a circle with the invitation ticket from the SD card's settings sd. It
// retries until the box is admitted or permanently refused.
func (s *Setup) joinCircle(ctx context.Context, sd bootconfig.Settings) {
	ctx, cancel := s.cancelWhenClaimed(ctx)
	defer cancel()
	if sd.HouseName == "" || sd.BoxName == "" {
		s.setStage(StageFailedPermanently, Message{translationKey: "no-names"})
		return
	}
	t, _ := ticket.Parse(string(sd.JoinTicket)) // the import has validated the ticket
	s.updateState(func(st *State) { st.InviterID = t.InviterID })
	s.setStage(StageSearchingForGiver, Message{translationKey: "looking"})
	for {
		err := s.cfg.CircleOperations.JoinGift(ctx, sd, s.updateJoinProgress)
		switch refusal, isRefusal := errors.AsType[*pair.RefusalError](err); {
		case err == nil:
			s.setStage(StageJoining, Message{translationKey: "entering"})
			return
		case ctx.Err() != nil:
			return
		case isRefusal && refusal.Code == pair.CodeTicketExpired && s.HasClaimCode(): // the giver can extend a gift's ticket
			s.setStage(StageSearchingForGiver, Message{translationKey: "expired"})
			sleep.For(ctx, expiredRetryDelay) // if ctx is done, the next attempt ends the loop
			continue
		case isRefusal:
			s.setStage(StageFailedPermanently, Message{translationKey: "refused", reason: usererror.From(refusal)})
			return
		}
		if why := usererror.From(err); why != nil {
			s.setStage(StageFailedPermanently, Message{translationKey: "not-joined", reason: why})
			return
		}
		s.cfg.Logger.Warn("cannot join circle from card settings", "err", err)
		if sleep.For(ctx, actionRetryDelay) != nil {
			return
		}
	}
}

// updateJoinProgress translates the progress p of joining a circle into the first-boot stage and
// the message that the user sees.
func (s *Setup) updateJoinProgress(p pair.JoinProgress) {
	var netProblem NetworkProblem
	if p.LastAttemptErr != nil && s.cfg.NetworkProblem != nil {
		netProblem = s.cfg.NetworkProblem() // show a local network problem rather than blame the inviting box
	}
	s.updateState(func(st *State) {
		st.CircleName, st.VerificationWords = p.CircleName, p.VerificationWords
		switch {
		case p.JoinStage == pair.StageAwaitingApproval:
			st.Stage = StageAwaitingApproval
			st.setMessage(Message{translationKey: "waiting", args: []any{"box", p.InviterBoxName, "circle", p.CircleName}})
		case p.JoinStage == pair.StageAdmitted:
			st.Stage = StageJoining
			st.setMessage(Message{translationKey: "entering"})
		case p.JoinStage == pair.StageUpdatingSoftware:
			st.Stage = StageSearchingForGiver
			st.setMessage(Message{translationKey: "renewing"})
		case p.LastAttemptErr != nil:
			st.Stage = StageSearchingForGiver
			st.setMessage(Message{translationKey: "trying", networkProblem: netProblem})
		default:
			st.Stage = StageSearchingForGiver
			st.setMessage(Message{translationKey: "looking"})
		}
	})
}

// createCircle creates the circle that the SD card describes.
func (s *Setup) createCircle(ctx context.Context, sd bootconfig.Settings) {
	s.setStage(StageCreatingCircle, Message{translationKey: "founding"})
	place := circle.BoxLocation{HouseName: sd.HouseName, BoxName: cmp.Or(sd.BoxName, sd.HouseName)}
	for {
		err := s.cfg.CircleOperations.Create(ctx, sd.CircleName, place, circle.UserDetails{LoginName: sd.KeeperLogin, Password: string(sd.KeeperPassword)})
		if err == nil || errors.Is(err, circle.ErrAlreadyInCircle) || ctx.Err() != nil {
			return
		}
		if why := usererror.From(err); why != nil && !errors.Is(err, account.ErrHasherBusy) {
			s.setStage(StageFailedPermanently, Message{translationKey: "not-founded", reason: why})
			return
		}
		s.cfg.Logger.Warn("cannot found circle from card settings", "err", err)
		if sleep.For(ctx, actionRetryDelay) != nil {
			return
		}
	}
}

// handlePasswordResetRequest resets the password of this box's keeper if a file on the SD card
// requests it. No further authentication is needed, because anyone who can put a file on the card
// has physical access to the box. If the card has no new password, the web UI asks for one.
func (s *Setup) handlePasswordResetRequest(ctx context.Context) {
	sd := s.ImportedSettings()
	switch {
	case !sd.PasswordReset.Requested:
		return
	case !s.cfg.CircleOperations.IsClaimed():
		s.updateImportedSettings(func(sd *bootconfig.Settings) { sd.PasswordReset = bootconfig.PasswordReset{} }) // discard the reset request: a box outside a circle has no account yet
		return
	case s.cfg.OwnRosterEntry().IsUnclaimedGift: // until its recipient takes ownership, a gift box has the giver as keeper, whose password must not be reset
		s.updateImportedSettings(func(sd *bootconfig.Settings) { sd.PasswordReset = bootconfig.PasswordReset{} })
		s.addProblem(Problem{messageKey: "no-keeper"})
		return
	case sd.PasswordReset.NewPassword == "":
		s.setStage(StageAwaitingNewPassword, Message{translationKey: "ask-reset"})
		return
	}
	s.setStage(StageResettingPassword, Message{translationKey: "resetting"})
	for {
		err := s.retryPasswordReset(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		s.cfg.Logger.Warn("cannot set password from card settings", "err", err)
		if errors.Is(err, account.ErrWeakPassword) {
			s.updateImportedSettings(func(sd *bootconfig.Settings) { sd.PasswordReset.NewPassword = "" })
			s.setStage(StageAwaitingNewPassword, Message{translationKey: "weak-reset"})
			return
		}
		if sleep.For(ctx, actionRetryDelay) != nil {
			return
		}
	}
}

// ResetKeeperPassword sets the password of this box's keeper, as the SD card requested, and then
// clears the request.
func (s *Setup) ResetKeeperPassword(ctx context.Context, password string) error {
	login, err := s.KeeperLogin()
	if err != nil {
		return err
	}
	if err := s.cfg.CircleOperations.ResetPassword(ctx, login, password); err != nil {
		return err
	}
	s.updateImportedSettings(func(sd *bootconfig.Settings) { sd.PasswordReset = bootconfig.PasswordReset{} })
	s.setStage(StageIdle, Message{})
	s.cfg.Logger.Info("password set from card settings", "account", login)
	return nil
}

// KeeperLogin returns the login name of this box's keeper.
func (s *Setup) KeeperLogin() (string, error) {
	accounts, err := s.cfg.CircleOperations.Accounts()
	if err != nil {
		return "", err
	}
	self := s.cfg.OwnRosterEntry()
	for _, a := range accounts {
		if a.ID == self.KeeperID {
			return a.LoginName, nil
		}
	}
	return "", fmt.Errorf("%w: the keeper of this box", circle.ErrAccountNotFound)
}
