package circle

import (
	"context"
	"slices"

	"redhen/appliance/account"
	"redhen/raftnode/directory"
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
	_, err = c.command(ctx, directory.Command{AddDevice: &directory.AddDevice{Account: acc.ID, Device: d}})
	return d.ID, password, err
}

// RemoveDevice takes a device password away.
func (c *Circle) RemoveDevice(ctx context.Context, login, id string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	_, err = c.command(ctx, directory.Command{RemoveDevice: &directory.RemoveDevice{Account: acc.ID, Device: id}})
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
	oldest := slices.IndexFunc(acc.Devices, func(d directory.Device) bool { return d.Name == name })
	if oldest >= 0 && len(acc.Devices) >= directory.MaxDevices {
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
		return &RefusedError{directory.Missing}
	}
	return c.RemoveDevice(ctx, acc.Name, d.ID)
}
