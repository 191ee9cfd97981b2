package boot

import (
	"context"
	"errors"

	"redhen/appliance/circle"
	"redhen/appliance/health/degraded"
	"redhen/appliance/system/reset"
	"redhen/provision/bootconfig"
	"redhen/provision/sleep"
	"redhen/raftnode"
)

// A box that has left its circle, or is the only member, can be reset. A reset deletes everything
// that the box has from its circle and leaves the box as it was after its first start. The box key
// is deleted too, because the old circle knows it as the key of a box that has left.

// FactoryReset orders the deletion of all circle data on a box that is no longer in its circle or
// is the only member. Run then returns [raftnode.ErrRestartRequired], and the next start brings up
// an unclaimed box. If the box is in a circle with other boxes, FactoryReset returns
// [circle.ErrAlreadyInCircle] and changes nothing.
func (a *Appliance) FactoryReset() error {
	if !a.core.Circle.HasRetired() && !a.core.Circle.IsBoxExcluded() && !a.core.Circle.IsOnlyMember() {
		return circle.ErrAlreadyInCircle
	}
	if err := reset.Request(a.cfg.StateDir, a.core.BoxID); err != nil {
		return err
	}
	a.signalReset()
	return nil
}

// signalReset makes Run return so that the box can be reset.
func (m *machine) signalReset() {
	m.log.Info("resetting box")
	sleep.Wake(m.factoryResetSignal)
}

// waitForReset returns [raftnode.ErrRestartRequired] when a reset is requested, or nil when ctx is
// done.
func (m *machine) waitForReset(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-m.factoryResetSignal:
		return raftnode.ErrRestartRequired
	}
}

// A keeper can manually reset a degraded box that does not recover. Nobody can log in to such a
// box, so the request comes from a file on the SD card or through the local socket. Nobody can see
// what data the box still holds either, so the data is archived rather than deleted.

// errResetNotNeeded means that the box has no problem that a reset would fix.
var errResetNotNeeded = errors.New("the box does not need a reset")

// archiveAndReset requests a reset that moves the box's circle data into an archive directory
// instead of deleting it. The argument reason says why the box is degraded. If a reset would not
// fix that, the error is errResetNotNeeded.
func (m *machine) archiveAndReset(reason degraded.Reason) error {
	if !reason.IsFixedByReset() {
		return errResetNotNeeded
	}
	if err := reset.RequestArchive(m.cfg.StateDir); err != nil {
		return err
	}
	m.signalReset()
	return nil
}

// handleSDCardResetRequest resets the box if a flag file on the SD card requests a reset and the
// box is still degraded after a short delay. The function reason returns why the box is currently
// degraded. The flag file is always removed first, so that it cannot trigger a reset on some later
// day.
func (m *machine) handleSDCardResetRequest(ctx context.Context, reason func() degraded.Reason) error {
	if m.cfg.BootDir == "" {
		return nil
	}
	if sleep.For(ctx, 2*m.cfg.DegradedRetryDelay) != nil {
		return nil
	}
	requested, err := bootconfig.ConsumeBoxResetFlagFile(bootconfig.DirVolume(m.cfg.BootDir))
	if requested && err == nil {
		err = m.archiveAndReset(reason())
	}
	if requested && err != nil {
		m.log.Warn("cannot perform the reset requested on the card", "err", err)
	}
	return nil
}
