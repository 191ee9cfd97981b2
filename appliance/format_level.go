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

// ErrReleaseTooOld means that the circle uses formats that this release cannot read. The box does
// not run, and its data is left untouched.
var ErrReleaseTooOld = errors.New("this redhen is older than what its circle keeps")

// checkFormatLevel returns ErrReleaseTooOld if the circle has agreed on a higher format level than
// this release supports.
func (a *Appliance) checkFormatLevel() error {
	agreed, _, err := a.circle.FormatLevels()
	switch {
	case err != nil: // a corrupt circle state is restored from the peers
		a.log.Warn("formats of the circle are not known", "err", err)
	case agreed > layout.FormatLevel:
		return fmt.Errorf("level %d, the circle has %d: %w", layout.FormatLevel, agreed, ErrReleaseTooOld)
	}
	return nil
}

// formatLevelReportRetryDelay is the delay between attempts to report this box's format level to the
// circle.
const formatLevelReportRetryDelay = 10 * time.Second

// watchFormatLevel reports to the circle which format level this release reads. It waits until the
// release is confirmed, because a release on trial may be rolled back. It returns ErrReleaseTooOld,
// which stops the box, if the circle moves to a higher level.
func (a *Appliance) watchFormatLevel(ctx context.Context) error {
	for {
		changed, retry := a.node.CircleChanged(), (<-chan time.Time)(nil)
		if err := a.checkFormatLevel(); errors.Is(err, ErrReleaseTooOld) {
			return err
		}
		if done, err := a.reportFormatLevel(ctx); !done {
			retry = time.After(formatLevelReportRetryDelay)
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

// reportFormatLevel reports this release's format level to the circle if necessary. It returns true
// if nothing is left to report for now.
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

// isReleaseOnTrial reports whether the running release may still be rolled back to the previous
// one. If the boot slots cannot be read, it returns the last known answer, initially false. A box
// that has no release to roll back to must still be able to join a circle.
func (a *Appliance) isReleaseOnTrial() bool {
	if a.updater == nil {
		return false
	}
	if trial, err := a.updater.OnTrial(); err == nil {
		a.wasReleaseOnTrial.Store(trial)
	}
	return a.wasReleaseOnTrial.Load()
}

// guaranteedFormatLevel returns the format level that this box can read even if a release on trial
// is rolled back.
func (a *Appliance) guaranteedFormatLevel() uint64 {
	if !a.isReleaseOnTrial() {
		return layout.FormatLevel
	}
	_, reported, _ := a.circle.FormatLevels() // zero if unknown
	return min(max(reported, 1), layout.FormatLevel)
}

// waitForConfirmedFormatLevel waits until the running release is confirmed and returns its format level.
// On a box that is in no circle, a release is confirmed as soon as its web UI responds.
func (a *Appliance) waitForConfirmedFormatLevel(ctx context.Context) (uint64, error) {
	for a.isReleaseOnTrial() {
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("release on trial: %w", ctx.Err())
		case <-time.After(time.Second):
		}
	}
	return layout.FormatLevel, nil
}

// releaseHooks describes the running release to the code that joins circles and invites boxes.
func (a *Appliance) releaseHooks() circle.ReleaseHooks {
	p := circle.ReleaseHooks{SupportedFormatLevel: a.waitForConfirmedFormatLevel}
	if a.updater != nil {
		p.ReceiveRelease, p.SendRelease = a.updater.InstallFromStream, a.updater.ServeRelease
	}
	return p
}

// requiredReleaseHint returns the sentence in an invitation that says which release a new box
// needs. It returns "" if any release will do.
func (a *Appliance) requiredReleaseHint(tr *i18n.Translator) string {
	switch {
	case a.node.Level() == 1:
		return ""
	case a.updater == nil:
		return tr.Translate("ticket.image.newest")
	}
	return tr.Translate("ticket.image", "release", a.updater.RunningRelease().Release)
}
