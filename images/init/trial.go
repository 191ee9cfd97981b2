package main

import (
	"errors"
	"log"
	"time"

	"redhen/images/layout"
	"redhen/images/update/slot"
)

// superviseUpdateTrial reboots the box if the running slot is on trial and is not confirmed in time. The
// boot loader then starts the other slot. This check is in init instead of redhen because the
// release on trial may contain a redhen that does not even start.
func (s *bootState) superviseUpdateTrial() {
	l, err := slot.Open()
	if err != nil {
		if !errors.Is(err, slot.ErrNoSlots) {
			log.Print(err)
		}
		return
	}
	enforceTrialTimeout(l, layout.TrialTimeoutFromCmdline(s.cmdline()))
}

// enforceTrialTimeout waits for the timeout if the running slot is on trial, and reboots if the
// slot is still unconfirmed by then. It returns at once if the slot is not on trial.
func enforceTrialTimeout(l slot.Loader, timeout time.Duration) {
	trial, err := l.OnTrial()
	if err != nil {
		log.Print(err)
		return // the slot cannot be confirmed either, so a reboot would not help
	}
	if !trial {
		if err := l.DiscardFailedTrial(); err != nil {
			log.Print(err)
		}
		return
	}
	log.Printf("slot %s is on trial for %v", l.RunningSlot(), timeout)
	time.Sleep(timeout)
	if trial, err = l.OnTrial(); err != nil || !trial {
		return
	}
	log.Printf("slot %s was not healthy in time; restart to the other one", l.RunningSlot())
	if err := l.Restart(); err != nil {
		log.Print(err)
	}
}
