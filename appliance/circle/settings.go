package circle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// BoxSettings returns what the keeper of this box decided about it.
func (c *Circle) BoxSettings() (settings circlestate.BoxSettings, err error) {
	err = c.readState(func(v circlestate.View) error {
		settings = v.BoxSettings(c.cfg.Key.BoxID())
		return v.Err()
	})
	return settings, err
}

// UpdateBoxSettings changes what is decided about this box; by must be its keeper. What else is
// set stays as it is.
func (c *Circle) UpdateBoxSettings(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error {
	if !c.isKeeperOfThisBox(by) {
		return ErrNotKeeper
	}
	return c.proposeSettings(ctx, c.withQuotaConfirmation(change))
}

// proposeSettings changes the settings of this box, one change at a time.
func (c *Circle) proposeSettings(ctx context.Context, change func(*circlestate.BoxSettings)) error {
	c.settingsMu.Lock()
	defer c.settingsMu.Unlock()
	settings, err := c.BoxSettings()
	if err != nil {
		return err
	}
	settings.RefusedAccounts = slices.Clone(settings.RefusedAccounts) // the view's own
	change(&settings)
	_, err = c.propose(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}})
	return err
}

// FormatLevels returns the level of formats that the circle has agreed to, and the one that
// this box told it that it reads; zero while it is in no circle.
func (c *Circle) FormatLevels() (agreed, reported uint64, err error) {
	err = c.readState(func(v circlestate.View) error {
		agreed, reported = v.StoredLevel(), v.BoxSettings(c.cfg.Key.BoxID()).SupportedLevel
		return v.Err()
	})
	if errors.Is(err, ErrNoCircle) {
		err = nil
	}
	return agreed, reported, err
}

// ReportFormatLevel tells the circle which formats this box reads; once all boxes read higher ones,
// the circle agrees to them.
func (c *Circle) ReportFormatLevel(ctx context.Context, level uint64) error {
	return c.proposeSettings(ctx, func(s *circlestate.BoxSettings) { s.SupportedLevel = level })
}

// ErrOtherBoxUpdating says that some other box is being updated just now.
var ErrOtherBoxUpdating = errors.New("another box of the circle is being updated")

// SetUpdateLock takes the circle's one turn to update a box, until then; a zero time gives
// it back. The error is ErrOtherBoxUpdating while another has it, as far as this box knows:
// of two boxes, the one that stays cannot ask while the other restarts.
func (c *Circle) SetUpdateLock(ctx context.Context, until time.Time) error {
	if !until.IsZero() {
		if err := c.checkNoOtherUpdate(); err != nil {
			return err
		}
	}
	err := c.proposeSettings(ctx, func(s *circlestate.BoxSettings) {
		if s.UpdatingUntil = 0; !until.IsZero() {
			s.UpdatingUntil = until.UnixMilli()
		}
	})
	if r, ok := errors.AsType[*RefusedError](err); ok && r.Code == circlestate.VersionConflict {
		return ErrOtherBoxUpdating
	}
	return err
}

// checkNoOtherUpdate returns ErrOtherBoxUpdating where this box knows of another's update. That
// ends by itself: a house may burn in the middle of it.
func (c *Circle) checkNoOtherUpdate() error {
	return c.readState(func(v circlestate.View) error {
		if v.IsOtherBoxUpdating(c.cfg.Key.BoxID(), c.cfg.Now().UnixMilli()) {
			return ErrOtherBoxUpdating
		}
		return v.Err()
	})
}

// isKeeperOfThisBox reports whether an account is the keeper of this box.
func (c *Circle) isKeeperOfThisBox(by ident.AccountID) bool {
	r := c.Roster()
	if r == nil {
		return false
	}
	b, _ := r.Box(c.cfg.Key.BoxID())
	return b.Keeper == by && by != ""
}

// WantedCopies returns how many copies of their files a person wants.
func (c *Circle) WantedCopies(login string) (n int, err error) {
	acc, err := c.Account(login)
	if err != nil {
		return 0, err
	}
	err = c.readState(func(v circlestate.View) error {
		s, ok := v.Space(acc.Space)
		if !ok {
			return fmt.Errorf("%w: %q has no space", ErrNoAccount, login)
		}
		n = s.WantedCopies()
		return nil
	})
	return n, err
}

// SetWantedCopies says how many copies of their files a person wants, 1 to directory.MaxCopies.
func (c *Circle) SetWantedCopies(ctx context.Context, login string, n int) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	var space circlestate.Space
	err = c.readState(func(v circlestate.View) error {
		var ok bool
		if space, ok = v.Space(acc.Space); !ok {
			return fmt.Errorf("%w: %q has no space", ErrNoAccount, login)
		}
		return nil
	})
	if err != nil {
		return err
	}
	put := circlestate.UpdateSpace{Space: space, IfVersion: space.Version}
	put.Space.Copies = n
	_, err = c.propose(ctx, circlestate.Command{UpdateSpace: &put})
	return err
}
