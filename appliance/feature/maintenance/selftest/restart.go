package selftest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/images/update/slot"
	"redhen/provision/sleep"
)

// The steps that span a restart, in their order. A test only ever moves forward in this list.
const (
	stepTrial    step = "trial"    // a copy of the running release boots from the other slot, and is not confirmed
	stepRollback step = "rollback" // the box returns to the home slot
	stepConfirm  step = "confirm"  // the copy boots again, and is confirmed
	stepWatchdog step = "reset"    // the watchdog resets the box
)

// ErrAwaitWatchdog is the result of [Tester.Run] when the watchdog is to restart the box.
var ErrAwaitWatchdog = fmt.Errorf("watchdog test: %w", update.ErrRestartRequired)

// AwaitWatchdog asks init to stop feeding the hardware watchdog. The box must have been shut down.
// The function returns only if the watchdog does not reset the machine, and then always with an error.
// The program must exit with that error, because gokrazy restarts only a program that has failed.
func AwaitWatchdog() error {
	syscall.Sync()
	init, err := os.FindProcess(1)
	if err == nil {
		err = init.Signal(layout.WatchdogPauseSignal)
	}
	if err != nil {
		return fmt.Errorf("pause the watchdog: %w", err)
	}
	time.Sleep(layout.WatchdogPause + 5*time.Second) // no data may be written until init feeds the watchdog again
	return errors.New("the hardware watchdog did not reset the box")
}

func (t *Tester) runsTestedRelease() bool {
	return t.cfg.Card != nil && t.cfg.Updater.RunningRelease().ReleaseNumber == t.snapshot().ReleaseNumber
}

func (t *Tester) runsHomeSlot() bool { return t.cfg.Card.RunningSlot() == t.snapshot().HomeSlot }

// beginRestarts follows the quick checks. It ends the test unless restarts are requested and safe.
func (t *Tester) beginRestarts(ctx context.Context) error {
	if t.cfg.Card == nil {
		t.finish("selftest.skip.installed")
		return nil
	}
	if _, ok := layout.FindWatchdogFD(t.cfg.MachineFS); !ok {
		t.record(problem(PartWatchdog, "selftest.watchdog.none", "selftest.do.watchdog"))
	}
	if err := t.cfg.Card.CheckTrialSupport(); errors.Is(err, slot.ErrPi5FirmwareTooOld) {
		t.record(problem(PartSlot, "selftest.slot.firmware-pi5", "selftest.do.bootloader"))
	} else if errors.Is(err, slot.ErrFirmwareTooOld) {
		t.record(problem(PartSlot, "selftest.slot.firmware", "selftest.do.bootloader"))
	} else if err != nil {
		t.record(problem(PartSlot, "selftest.slot.firmware", "selftest.do.report"))
	}
	switch s := t.snapshot(); {
	case !s.Full:
		t.finish("selftest.skip.quick")
	case !t.diskVerified || s.resultOf(PartPower).Verdict == Problem:
		t.finish("selftest.skip.unsafe") // the state file and the boot files must be written reliably
	default:
		t.change(func(s *state) { s.HomeSlot = t.cfg.Card.RunningSlot() })
		if s.resultOf(PartSlot).Verdict == Problem {
			return t.beginWatchdog(ctx)
		}
		return t.beginTrial(ctx, stepTrial)
	}
	return nil
}

// blockUpdates keeps updates away from the second slot until the test ends or the box restarts. It
// returns false if an update is in progress here or at another box.
func (t *Tester) blockUpdates(ctx context.Context) bool {
	if t.releaseUpdater == nil {
		t.releaseUpdater, _ = t.cfg.Updater.Reserve(ctx) // nil after an error
	}
	return t.releaseUpdater != nil
}

// beginTrial copies the running release to the other slot, and restarts the box into that slot.
func (t *Tester) beginTrial(ctx context.Context, next step) error {
	if !t.blockUpdates(ctx) {
		t.finish("selftest.skip.update")
		return nil
	}
	if t.begin(step(PartSlot)) != nil {
		t.finish("selftest.skip.unsafe")
		return nil
	}
	err := t.cfg.Card.CopyRunningSlot(ctx)
	if err == nil {
		err = t.begin(next)
	}
	if err == nil {
		err = t.cfg.Card.ScheduleTrialOfCopy(t.cfg.Updater.RunningRelease().ReleaseName)
	}
	switch {
	case err == nil:
		return update.ErrRestartRequired
	case ctx.Err() != nil:
		t.finish("selftest.skip.stopped")
		return nil
	}
	t.record(problem(PartSlot, "selftest.slot.unwritable", "selftest.do.card").with(describeError(err)))
	return t.beginWatchdog(ctx)
}

// beginWatchdog lets the watchdog reset the box, if the box has one.
func (t *Tester) beginWatchdog(ctx context.Context) error {
	_, hasWatchdog := layout.FindWatchdogFD(t.cfg.MachineFS)
	switch {
	case !t.blockUpdates(ctx):
		t.finish("selftest.skip.update")
	case !hasWatchdog || t.begin(stepWatchdog) != nil:
		t.finish("selftest.skip.unsafe")
	default:
		return ErrAwaitWatchdog
	}
	return nil
}

// resume judges the step during which the previous process ended, and begins the next step.
func (t *Tester) resume(ctx context.Context) error {
	s := t.snapshot()
	switch {
	case slices.Contains(Parts(), Part(s.Step)):
		advice := "selftest.do.power" // a sagging supply is the usual cause of a reset
		if s.BootID == t.bootID() {
			advice = "selftest.do.report" // only the program has crashed
		}
		t.record(problem(Part(s.Step), "selftest.crashed", advice))
		t.finish("selftest.skip.stopped")
	case !t.runsTestedRelease():
		t.finish("selftest.skip.update")
	case s.Step == stepTrial || s.Step == stepConfirm:
		return t.resumeTrial(ctx, s.Step)
	case s.Step == stepRollback && t.runsHomeSlot():
		return t.beginTrial(ctx, stepConfirm)
	case s.Step == stepRollback: // the Updater confirms the copy, so that init does not keep restarting the box
		t.record(problem(PartSlot, "selftest.slot.no-rollback", "selftest.do.report"))
		t.finish("selftest.skip.unsafe")
	case s.Step == stepWatchdog:
		t.resumeWatchdog(ctx, s)
	default:
		t.finish("selftest.skip.stopped")
	}
	return nil
}

// resumeTrial runs after a restart that should have booted the copy in the other slot.
func (t *Tester) resumeTrial(ctx context.Context, current step) error {
	switch home := t.runsHomeSlot(); {
	case home && current == stepTrial:
		t.record(problem(PartSlot, "selftest.slot.no-start", "selftest.do.report"))
	case home:
		t.record(problem(PartSlot, "selftest.slot.unconfirmed", "selftest.do.report"))
	case current == stepTrial:
		if t.begin(stepRollback) == nil {
			return update.ErrRestartRequired
		}
		t.finish("selftest.skip.unsafe") // init rolls the box back when the trial times out
		return nil
	default:
		if !t.awaitConfirmation(ctx) {
			return nil
		}
		t.change(func(s *state) { s.HomeSlot = t.cfg.Card.RunningSlot() })
		t.record(passed(PartSlot, "selftest.slot.ok"))
	}
	return t.beginWatchdog(ctx)
}

// awaitConfirmation waits until the Updater has confirmed the running slot, as it does for a real
// update. If that takes too long, init rolls the box back. It returns false if ctx is done.
func (t *Tester) awaitConfirmation(ctx context.Context) bool {
	for {
		if trial, err := t.cfg.Card.OnTrial(); err == nil && !trial {
			return true
		}
		if sleep.For(ctx, time.Second) != nil {
			return false
		}
	}
}

// resumeWatchdog runs after init has stopped feeding the watchdog. The reset also shows whether the
// confirmed slot is the one that boots.
func (t *Tester) resumeWatchdog(ctx context.Context, s state) {
	if s.BootID == t.bootID() {
		t.record(problem(PartWatchdog, "selftest.watchdog.silent", "selftest.do.watchdog"))
	} else {
		t.record(passed(PartWatchdog, "selftest.watchdog.ok"))
	}
	if !t.runsHomeSlot() && s.resultOf(PartSlot).Verdict == OK {
		t.record(problem(PartSlot, "selftest.slot.unconfirmed", "selftest.do.report"))
	}
	t.blockUpdates(ctx) // lets finish return the update lease, which the box took before the reset
	t.finish("selftest.skip.stopped")
}
