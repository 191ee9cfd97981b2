package circle

import (
	"context"

	"redhen/appliance/account"
	"redhen/raftnode/fsm/circlestate"
)

// EndSessions logs a user out of every browser and command line on every box. The user's password
// and app passwords stay valid.
func (c *Circle) EndSessions(ctx context.Context, login string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	put, err := c.cfg.Authenticator.EndAllSessions(acc.ID)
	if err != nil {
		return err
	}
	_, err = c.propose(ctx, circlestate.Command{PutAccount: &put})
	return err
}

// ReplaceSessions is like [Circle.EndSessions] for the user who has the session token, and returns the
// token of a new session for that user. The error wraps [account.ErrInvalidSession] if anything else
// has ended the sessions meanwhile, so that an ended session never leads to a valid one.
func (c *Circle) ReplaceSessions(ctx context.Context, token string) (newToken string, err error) {
	auth := c.cfg.Authenticator
	session, err := auth.VerifySession(token)
	if err != nil {
		return "", err
	}
	put, err := auth.EndAllSessions(session.Account)
	if err != nil {
		return "", err
	}
	// The change applies only to the version of the account that was just read. The token must be
	// valid for that version.
	if _, err := auth.VerifySession(token); err != nil {
		return "", err
	}
	if _, err := c.propose(ctx, circlestate.Command{PutAccount: &put}); err != nil {
		return "", err
	}
	newToken, _, err = auth.IssueSession(session.Account)
	if err != nil {
		return "", err
	}
	user, err := c.Account(session.LoginName)
	if err != nil {
		return "", err
	}
	if user.SessionEpoch != put.Account.SessionEpoch {
		return "", account.ErrInvalidSession
	}
	return newToken, nil
}
