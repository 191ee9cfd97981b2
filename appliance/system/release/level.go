package release

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/images/layout"
	"redhen/provision/sleep"
)

// ErrTooOld means that the circle uses data formats that this software release cannot read. The box
// does not run, and its data is left untouched.
var ErrTooOld = errors.New("this redhen release is older than the circle's format level")

// checkFormatLevel returns ErrTooOld if the circle's boxes have agreed on a higher format level
// (data format version) than this software release supports.
func (m *Manager) checkFormatLevel() error {
	agreed, _, err := m.components.Circle.FormatLevels()
	switch {
	case err != nil: // not fatal, because the box fetches a corrupt circle state again from its peers
		m.cfg.Logger.Warn("cannot read the circle's format level", "err", err)
	case agreed > layout.FormatLevel:
		return fmt.Errorf("level %d, the circle has %d: %w", layout.FormatLevel, agreed, ErrTooOld)
	}
	return nil
}

// formatLevelReportRetryDelay is the delay between attempts to tell the circle which format level
// (data format version) this box can read.
const formatLevelReportRetryDelay = 10 * time.Second

// WatchFormatLevel reports to the circle which format level (data format version) this software
// release reads. After an update, it first waits until the new release is confirmed as healthy,
// because until then the release may be rolled back. It returns ErrTooOld, which stops the box, if
// the circle moves to a level that this release cannot read.
func (m *Manager) WatchFormatLevel(ctx context.Context) error {
	for {
		changed, retry := m.components.RaftNode.CircleChanged(), (<-chan time.Time)(nil)
		if err := m.checkFormatLevel(); errors.Is(err, ErrTooOld) {
			return err
		}
		if done, err := m.reportFormatLevel(ctx); !done {
			retry = time.After(formatLevelReportRetryDelay)
			if err != nil {
				m.cfg.Logger.Debug("cannot report format level", "err", err)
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

// reportFormatLevel tells the circle which format level (data format version) this software release
// reads, if the circle does not know that yet. It returns false if the caller should retry, because
// of an error or because the release may still be rolled back.
func (m *Manager) reportFormatLevel(ctx context.Context) (bool, error) {
	_, reported, err := m.components.Circle.FormatLevels()
	if err != nil || reported == layout.FormatLevel || !m.components.Circle.IsClaimed() {
		return err == nil, err
	}
	if m.isReleaseOnTrial() {
		return false, nil
	}
	if err := m.components.Circle.ReportFormatLevel(ctx, layout.FormatLevel); err != nil {
		return false, err
	}
	m.cfg.Logger.Info("reported format level", "level", uint64(layout.FormatLevel))
	return true, nil
}

// isReleaseOnTrial reports whether the running release is on trial, which means that it is newly
// installed and may still be rolled back to the previous one. If the updater cannot determine that,
// the method returns the last known answer, or false if there is none. A box on trial cannot join a
// circle, so defaulting to true would keep a box from joining even if it has no release to roll
// back to.
func (m *Manager) isReleaseOnTrial() bool {
	if m.Updater == nil {
		return false
	}
	if trial, err := m.Updater.OnTrial(); err == nil {
		m.wasReleaseOnTrial.Store(trial)
	}
	return m.wasReleaseOnTrial.Load()
}

// GuaranteedFormatLevel returns the highest format level (data format version) that this box can
// read even if a newly installed release is rolled back.
func (m *Manager) GuaranteedFormatLevel() uint64 {
	if !m.isReleaseOnTrial() {
		return layout.FormatLevel
	}
	_, reported, _ := m.components.Circle.FormatLevels() // zero if unknown
	return min(max(reported, 1), layout.FormatLevel)
}

// waitForConfirmedFormatLevel waits until the running release is confirmed, which means that it
// will not be rolled back, and returns the format level (data format version) that it reads. On a
// box that is in no circle, a release is confirmed as soon as its web UI responds.
func (m *Manager) waitForConfirmedFormatLevel(ctx context.Context) (uint64, error) {
	for m.isReleaseOnTrial() {
		if err := sleep.For(ctx, time.Second); err != nil {
			return 0, fmt.Errorf("release on trial: %w", err)
		}
	}
	return layout.FormatLevel, nil
}

// Hooks returns the callbacks that the code for joining a circle and inviting boxes uses to learn
// which data format version this box supports, and to send or receive a software release.
func (m *Manager) Hooks() circle.ReleaseHooks {
	p := circle.ReleaseHooks{SupportedFormatLevel: m.waitForConfirmedFormatLevel}
	if m.Updater != nil {
		p.ReceiveRelease, p.SendRelease = m.Updater.InstallFromStream, m.Updater.ServeRelease
	}
	return p
}

// RequiredReleaseHint returns the sentence in an invitation that says which release a new box
// needs. It returns "" if any release will do.
func (m *Manager) RequiredReleaseHint(tr *i18n.Translator) string {
	switch {
	case m.components.RaftNode.CircleFormatLevel() == 1:
		return ""
	case m.Updater == nil:
		return tr.Translate("box-invitation.image.newest")
	}
	return tr.Translate("box-invitation.image", "release", m.Updater.RunningRelease().ReleaseName)
}

// CheckAtStartup fails if the release is too old for the circle and the box cannot be updated.
// If the box can be updated, it starts in a mode in which it only waits for an update.
func (m *Manager) CheckAtStartup() error {
	err := m.checkFormatLevel()
	if err != nil && m.Updater != nil {
		m.cfg.Logger.Warn("box waits for an update", "err", err)
		m.IsReleaseTooOld = true
		return nil
	}
	return err
}

// needsUpdateToParticipate reports whether this box's software is too old for its circle, so that
// the box cannot take part until it is updated.
func (m *Manager) needsUpdateToParticipate() bool {
	o := m.components.Rejoiner.OwnRemoval()
	return m.IsReleaseTooOld || o != nil && o.IsReleaseTooOld
}
