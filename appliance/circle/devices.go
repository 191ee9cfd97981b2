package circle

import (
	"context"
	"slices"

	"redhen/appliance/account"
	"redhen/raftnode/fsm/circlestate"
)

// AddDevice draws a password for one program or machine of an account. It is
// shown once and stored nowhere.
func (c *Circle) AddDevice(ctx context.Context, login, label string) (id, password string, err error) {
	acc, err := c.Account(login)
	if err != nil {
		return "", "", err
	}
	d, password := account.NewDevice(acc.Name, label)
	d.Created = c.cfg.Now().UnixMilli()
	_, err = c.command(ctx, circlestate.Command{AddDevice: &circlestate.AddDevice{Account: acc.ID, Device: d}})
	return d.ID, password, err
}

// RemoveDevice takes a device password away.
func (c *Circle) RemoveDevice(ctx context.Context, login, id string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	_, err = c.command(ctx, circlestate.Command{RemoveDevice: &circlestate.RemoveDevice{Account: acc.ID, Device: id}})
	return err
}

// LetAppIn draws a device password, named after the app, for one that came with the account's own.
// Nobody is there to ask whether a device of that name is another phone, so that stays;
// only where the account is full, the oldest of that name makes room.
func (c *Circle) LetAppIn(ctx context.Context, login, userAgent string) (password string, err error) {
	acc, err := c.Account(login)
	if err != nil {
		return "", err
	}
	name := account.AppName(userAgent)
	oldest := slices.IndexFunc(acc.Devices, func(d circlestate.Device) bool { return d.Name == name })
	if oldest >= 0 && len(acc.Devices) >= circlestate.MaxDevices {
		if err := c.RemoveDevice(ctx, acc.Name, acc.Devices[oldest].ID); err != nil {
			return "", err
		}
	}
	if _, password, err = c.AddDevice(ctx, acc.Name, name); err != nil {
		return "", err
	}
	return password, nil
}

// EndDevice removes the device that has this password; a *RefusedError with directory.Missing says that none has.
func (c *Circle) EndDevice(ctx context.Context, login, password string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	d, ok := account.DeviceWith(acc.Devices, password)
	if !ok {
		return &RefusedError{circlestate.Missing}
	}
	return c.RemoveDevice(ctx, acc.Name, d.ID)
}

// Answered reports whether somebody has said yes to an app already, and whether it is, and
// still is, a device of this account.
func (c *Circle) Answered(login string, k account.Knock) (answered, mine bool, err error) {
	err = c.look(func(v circlestate.View) error {
		acc, _ := v.AccountByName(login)
		id := k.Device().ID
		mine = slices.ContainsFunc(acc.Devices, func(d circlestate.Device) bool { return d.ID == id })
		_, answered = v.Outcome(k.ID())
		return nil
	})
	return answered || mine, mine, err
}

// Answer lets in an app that knocks, in place of the device with the ID instead, if there is
// one. To say it again does nothing. The error is account.ErrCodeUsed when the app was let in
// by somebody else, or shut out since; a *RefusedError with directory.Full when there is no room.
func (c *Circle) Answer(ctx context.Context, login string, k account.Knock, instead string) error {
	acc, err := c.accountOf(login)
	if err != nil {
		return err
	}
	if answered, err := c.answeredBefore(acc.Name, k); answered || err != nil {
		return err
	}
	replaces := slices.ContainsFunc(acc.Devices, func(d circlestate.Device) bool { return d.ID == instead })
	if len(acc.Devices) >= circlestate.MaxDevices {
		if !replaces {
			return &RefusedError{circlestate.Full} // unasked: a refusal would use the link up
		}
		if err := c.RemoveDevice(ctx, acc.Name, instead); err != nil {
			return err
		}
		replaces = false
	}
	// Invariant: a link counts once in the whole circle, which decides a command of one ID once.
	if _, err := c.command(ctx, circlestate.Command{ID: k.ID(), AddDevice: &circlestate.AddDevice{Account: acc.ID, Device: k.Device()}}); err != nil {
		return err
	}
	if _, err := c.answeredBefore(acc.Name, k); err != nil || !replaces {
		return err
	}
	return c.RemoveDevice(ctx, acc.Name, instead)
}

// answeredBefore is Answered, with account.ErrCodeUsed for an answer that left no device here.
func (c *Circle) answeredBefore(login string, k account.Knock) (bool, error) {
	answered, mine, err := c.Answered(login, k)
	if err == nil && answered && !mine {
		err = account.ErrCodeUsed
	}
	return answered, err
}
