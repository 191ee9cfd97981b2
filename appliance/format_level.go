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

// ErrReleaseTooOld says that the circle keeps formats that this redhen does not read. The box
// does not run; what it holds is not touched.
var ErrReleaseTooOld = errors.New("this redhen is older than what its circle keeps")

// checkFormatLevel refuses to run below the level that the circle has agreed to.
func (a *Appliance) checkFormatLevel() error {
	agreed, _, err := a.circle.FormatLevels()
	switch {
	case err != nil: // a damaged directory comes back from the others
		a.log.Warn("formats of the circle are not known", "err", err)
	case agreed > layout.FormatLevel:
		return fmt.Errorf("level %d, the circle has %d: %w", layout.FormatLevel, agreed, ErrReleaseTooOld)
	}
	return nil
}

// levelReportRetryDelay is the pause between two tries to tell the circle something of this box.
const levelReportRetryDelay = 10 * time.Second

// watchFormatLevel tells the circle which formats this redhen reads, once it is sure to stay:
// a slot on trial may be given up. It ends the box where the circle has gone beyond.
func (a *Appliance) watchFormatLevel(ctx context.Context) error {
	for {
		changed, retry := a.node.CircleChanged(), (<-chan time.Time)(nil)
		if err := a.checkFormatLevel(); errors.Is(err, ErrReleaseTooOld) {
			return err
		}
		if done, err := a.reportFormatLevel(ctx); !done {
			retry = time.After(levelReportRetryDelay)
			if err != nil {
				a.log.Debug("formats not told", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-retry:
		}
	}
}

// reportFormatLevel reports whether there is nothing left to tell for now.
func (a *Appliance) reportFormatLevel(ctx context.Context) (bool, error) {
	_, reported, err := a.circle.FormatLevels()
	if err != nil || reported == layout.FormatLevel || !a.circle.IsClaimed() {
		return err == nil, err
	}
	if a.isReleaseOnTrial() {
		return false, nil
	}
	if err := a.circle.ReportFormatLevel(ctx, layout.FormatLevel); err != nil {
		return false, err
	}
	a.log.Info("formats told", "level", uint64(layout.FormatLevel))
	return true, nil
}

// onTrialSystem reports whether this redhen may yet be given up for the one before. Where the slots cannot be
// read, it is as they said last: a box that has none to go back to must still be able to join.
func (a *Appliance) isReleaseOnTrial() bool {
	if a.updater == nil {
		return false
	}
	if trial, err := a.updater.OnTrial(); err == nil {
		a.lastKnownOnTrial.Store(trial)
	}
	return a.lastKnownOnTrial.Load()
}

// guaranteedFormatLevel is the level that this box reads whatever becomes of a release on trial.
func (a *Appliance) guaranteedFormatLevel() uint64 {
	if !a.isReleaseOnTrial() {
		return layout.FormatLevel
	}
	_, reported, _ := a.circle.FormatLevels() // zero where it is not known
	return min(max(reported, 1), layout.FormatLevel)
}

// waitForConfirmedLevel returns the level of this redhen once it is sure to stay. At a box that is in no
// circle, that is as soon as its pages answer.
func (a *Appliance) waitForConfirmedLevel(ctx context.Context) (uint64, error) {
	for a.isReleaseOnTrial() {
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("release on trial: %w", ctx.Err())
		case <-time.After(time.Second):
		}
	}
	return layout.FormatLevel, nil
}

// releaseHooks is this redhen, for joining and inviting.
func (a *Appliance) releaseHooks() circle.Program {
	p := circle.Program{SupportedLevel: a.waitForConfirmedLevel}
	if a.updater != nil {
		p.ReceiveRelease, p.SendRelease = a.updater.InstallFromStream, a.updater.ServeRelease
	}
	return p
}

// requiredReleaseHint says with an invite which redhen a new box is to have; nothing where any will do.
func (a *Appliance) requiredReleaseHint(tr *i18n.Translator) string {
	switch {
	case a.node.Level() == 1:
		return ""
	case a.updater == nil:
		return tr.Translate("ticket.image.newest")
	}
	return tr.Translate("ticket.image", "release", a.updater.Running().Release)
}
