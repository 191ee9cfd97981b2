package appliance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/images/layout"
)

// ErrTooOld says that the circle keeps formats that this redhen does not read. The box
// does not run; what it holds is not touched.
var ErrTooOld = errors.New("this redhen is older than what its circle keeps")

// checkLevel refuses to run below the level that the circle has agreed to.
func (a *Appliance) checkLevel() error {
	agreed, _, err := a.circle.Formats()
	switch {
	case err != nil: // a damaged directory comes back from the others
		a.log.Warn("formats of the circle are not known", "err", err)
	case agreed > layout.Level:
		return fmt.Errorf("level %d, the circle has %d: %w", layout.Level, agreed, ErrTooOld)
	}
	return nil
}

// tellAgain is the pause between two tries to tell the circle something of this box.
const tellAgain = 10 * time.Second

// followLevel tells the circle which formats this redhen reads, once it is sure to stay:
// a slot on trial may be given up. It ends the box where the circle has gone beyond.
func (a *Appliance) followLevel(ctx context.Context) error {
	for {
		news, again := a.node.News(), (<-chan time.Time)(nil)
		if err := a.checkLevel(); errors.Is(err, ErrTooOld) {
			return err
		}
		if done, err := a.tellLevel(ctx); !done {
			again = time.After(tellAgain)
			if err != nil {
				a.log.Debug("formats not told", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-news:
		case <-again:
		}
	}
}

// tellLevel reports whether there is nothing left to tell for now.
func (a *Appliance) tellLevel(ctx context.Context) (bool, error) {
	_, told, err := a.circle.Formats()
	if err != nil || told == layout.Level || !a.circle.Claimed() {
		return err == nil, err
	}
	if a.onTrial() {
		return false, nil
	}
	if err := a.circle.Reads(ctx, layout.Level); err != nil {
		return false, err
	}
	a.log.Info("formats told", "level", uint64(layout.Level))
	return true, nil
}

// onTrial reports whether this redhen may yet be given up for the one before. Where the slots cannot be
// read, it is as they said last: a box that has none to go back to must still be able to join.
func (a *Appliance) onTrial() bool {
	if a.updater == nil {
		return false
	}
	if trial, err := a.updater.OnTrial(); err == nil {
		a.trial.Store(trial)
	}
	return a.trial.Load()
}

// reads is the level that this box reads whatever becomes of a release on trial.
func (a *Appliance) reads() uint64 {
	if !a.onTrial() {
		return layout.Level
	}
	_, told, _ := a.circle.Formats() // zero where it is not known
	return min(max(told, 1), layout.Level)
}

// awaitReads returns the level of this redhen once it is sure to stay. At a box that is in no
// circle, that is as soon as its pages answer.
func (a *Appliance) awaitReads(ctx context.Context) (uint64, error) {
	for a.onTrial() {
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("release on trial: %w", ctx.Err())
		case <-time.After(time.Second):
		}
	}
	return layout.Level, nil
}

// program is this redhen, for joining and inviting.
func (a *Appliance) program() circle.Program {
	p := circle.Program{Reads: a.awaitReads}
	if a.updater != nil {
		p.Take, p.Give = a.updater.Take, a.updater.Give
	}
	return p
}

// image says with an invite which redhen a new box is to have; nothing where any will do.
func (a *Appliance) image(w *i18n.Words) string {
	switch {
	case a.node.Level() == 1:
		return ""
	case a.updater == nil:
		return w.Say("ticket.image.newest")
	}
	return w.Say("ticket.image", "release", a.updater.Running().Release)
}
