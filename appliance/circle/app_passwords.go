package circle

import (
	"context"
	"slices"

	"redhen/appliance/account"
	"redhen/raftnode/fsm/circlestate"
)

// AddAppPassword draws a password for one program or machine of an account. It is
// shown once and stored nowhere.
func (c *Circle) AddAppPassword(ctx context.Context, login, label string) (id, password string, err error) {
	acc, err := c.Account(login)
	if err != nil {
		return "", "", err
	}
	d, password := account.NewAppPassword(acc.Name, label)
	d.Created = c.cfg.Now().UnixMilli()
	_, err = c.propose(ctx, circlestate.Command{AddAppPassword: &circlestate.AddAppPassword{Account: acc.ID, AppPassword: d}})
	return d.ID, password, err
}

// RemoveAppPassword takes a device password away.
func (c *Circle) RemoveAppPassword(ctx context.Context, login, id string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	_, err = c.propose(ctx, circlestate.Command{RemoveAppPassword: &circlestate.RemoveAppPassword{Account: acc.ID, AppPasswordID: id}})
	return err
}

// IssueAppPasswordForClient draws a device password, named after the app, for one that came with the account's own.
// Nobody is there to ask whether a device of that name is another phone, so that stays;
// only where the account is full, the oldest of that name makes room.
func (c *Circle) IssueAppPasswordForClient(ctx context.Context, login, userAgent string) (password string, err error) {
	acc, err := c.Account(login)
	if err != nil {
		return "", err
	}
	name := account.AppName(userAgent)
	oldest := slices.IndexFunc(acc.AppPasswords, func(d circlestate.AppPassword) bool { return d.Name == name })
	if oldest >= 0 && len(acc.AppPasswords) >= circlestate.MaxAppPasswords {
		if err := c.RemoveAppPassword(ctx, acc.Name, acc.AppPasswords[oldest].ID); err != nil {
			return "", err
		}
	}
	if _, password, err = c.AddAppPassword(ctx, acc.Name, name); err != nil {
		return "", err
	}
	return password, nil
}

// RevokeAppPasswordBySecret removes the device that has this password; a *RefusedError with directory.Missing says that none has.
func (c *Circle) RevokeAppPasswordBySecret(ctx context.Context, login, password string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	d, ok := account.FindAppPassword(acc.AppPasswords, password)
	if !ok {
		return &RefusedError{circlestate.NotFound}
	}
	return c.RemoveAppPassword(ctx, acc.Name, d.ID)
}

// LoginFlowStatus reports whether somebody has said yes to an app already, and whether it is, and
// still is, a device of this account.
func (c *Circle) LoginFlowStatus(login string, flow account.LoginFlow) (answered, mine bool, err error) {
	err = c.readState(func(v circlestate.View) error {
		acc, _ := v.AccountByName(login)
		id := flow.AppPassword().ID
		mine = slices.ContainsFunc(acc.AppPasswords, func(d circlestate.AppPassword) bool { return d.ID == id })
		_, answered = v.Outcome(flow.ID())
		return nil
	})
	return answered || mine, mine, err
}

// ApproveLoginFlow lets in an app that knocks, in place of the device with the ID instead, if there is
// one. To say it again does nothing. The error is account.ErrCodeUsed when the app was let in
// by somebody else, or shut out since; a *RefusedError with directory.Full when there is no room.
func (c *Circle) ApproveLoginFlow(ctx context.Context, login string, flow account.LoginFlow, replaceID string) error {
	acc, err := c.accountByLogin(login)
	if err != nil {
		return err
	}
	if answered, err := c.checkAlreadyApproved(acc.Name, flow); answered || err != nil {
		return err
	}
	replaces := slices.ContainsFunc(acc.AppPasswords, func(d circlestate.AppPassword) bool { return d.ID == replaceID })
	if len(acc.AppPasswords) >= circlestate.MaxAppPasswords {
		if !replaces {
			return &RefusedError{circlestate.LimitReached} // unasked: a refusal would use the link up
		}
		if err := c.RemoveAppPassword(ctx, acc.Name, replaceID); err != nil {
			return err
		}
		replaces = false
	}
	// Invariant: a link counts once in the whole circle, which decides a command of one ID once.
	if _, err := c.propose(ctx, circlestate.Command{ID: flow.ID(), AddAppPassword: &circlestate.AddAppPassword{Account: acc.ID, AppPassword: flow.AppPassword()}}); err != nil {
		return err
	}
	if _, err := c.checkAlreadyApproved(acc.Name, flow); err != nil || !replaces {
		return err
	}
	return c.RemoveAppPassword(ctx, acc.Name, replaceID)
}

// checkAlreadyApproved is Answered, with account.ErrCodeUsed for an answer that left no device here.
func (c *Circle) checkAlreadyApproved(login string, flow account.LoginFlow) (bool, error) {
	answered, mine, err := c.LoginFlowStatus(login, flow)
	if err == nil && answered && !mine {
		err = account.ErrCodeUsed
	}
	return answered, err
}
