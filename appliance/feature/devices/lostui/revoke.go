package lostui

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// revokeTimeout limits how long all revocations may take together.
	revokeTimeout = 30 * time.Second
	// maxLogoutAttempts limits the retries after another request has changed the account.
	maxLogoutAttempts = 5
)

// result is the template data of the page that says what the form has done.
type result struct {
	subject
	// Done and Failed hold one sentence for each step.
	Done, Failed []string
	// OfflineBoxes says which boxes have yet to learn of the changes, or is empty.
	OfflineBoxes string
	// Kept lists the credentials that the account still has. Someone who holds the device may have
	// added one after the form was shown.
	Kept      []credential
	Remaining []remainder
}

// revoke takes all steps of the form, also after one has failed. Passkeys go first, because one could
// start a new session. Sessions go before app passwords, because a session can create those.
func (r *request) revoke() (result, error) {
	// A user who closes the page must not leave the device half connected.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.q.R.Context()), revokeTimeout)
	defer cancel()
	res := result{subject: r.subject()}
	report := func(err error, done, failed string) {
		if err == nil || isRefused(err, circlestate.NotFound) {
			res.Done = append(res.Done, done)
			return
		}
		r.q.Logger.Warn("cannot revoke the access of a lost device", "err", err)
		res.Failed = append(res.Failed, failed)
	}
	if !r.isOwn() {
		r.Audit.Record(r.owner.ID, audit.LostDevice, r.q.UserNames()[r.q.UserSession.Account])
	}
	for _, c := range chosen(r.listPasskeys()) {
		err := r.Circle.RemovePasskey(ctx, r.owner.ID, c.passkeyID)
		report(err, r.q.Translate("lost-device.done.passkey", "name", c.Name), r.q.Translate("lost-device.failed.passkey", "name", c.Name))
	}
	newToken, logoutErr := r.endSessions(ctx)
	if errors.Is(logoutErr, account.ErrInvalidSession) {
		return res, logoutErr
	}
	report(logoutErr, r.describeLogout(), r.q.Translate("lost-device.failed.browsers"))
	for _, c := range chosen(r.listApps()) {
		err := r.Circle.RemoveAppPassword(ctx, r.owner.LoginName, c.appPasswordID)
		report(err, r.q.Translate("me.device.removed", "name", c.Name), r.q.Translate("lost-device.failed.app", "name", c.Name))
	}
	if r.isOwn() && logoutErr == nil {
		if err := r.setSessionCookie(newToken); err != nil {
			return res, err
		}
	}
	return res, r.addWhatRemains(&res)
}

func chosen(list []credential) []credential {
	return slices.DeleteFunc(list, func(c credential) bool { return !c.IsChosen })
}

func isRefused(err error, code circlestate.ResultCode) bool {
	refusal, ok := errors.AsType[*circle.RefusedError](err)
	return ok && refusal.Code == code
}

// endSessions logs the owner out everywhere. If the owner is the current user, it returns the token of
// a new session.
func (r *request) endSessions(ctx context.Context) (newToken string, err error) {
	for range maxLogoutAttempts {
		if r.isOwn() {
			newToken, err = r.Circle.ReplaceSessions(ctx, r.sessionToken())
		} else {
			err = r.Circle.EndSessions(ctx, r.owner.LoginName)
		}
		if !isRefused(err, circlestate.VersionConflict) {
			break
		}
	}
	return newToken, err
}

func (r *request) describeLogout() string {
	if r.isOwn() {
		return r.q.Translate("lost-device.done.browsers")
	}
	return r.q.Translate("lost-device.done.browsers.other", "name", account.FullName(r.owner))
}

// setSessionCookie keeps this browser logged in after all sessions have ended.
func (r *request) setSessionCookie(newToken string) error {
	token, session, err := r.Authenticator.BindSessionToHost(newToken, r.q.UserSession.BoundHostName)
	if err != nil {
		return err
	}
	page.SetSessionCookies(r.q.W, r.q.R, token, session)
	return nil
}
