package main

import (
	"errors"
	"log"
	"time"

	"redhen/images/layout"
	"redhen/images/update/slot"
)

// superviseTrial restarts a box whose slot is on trial and was not confirmed in time; the boot
// loader then starts the other one. It is here and not in redhen, since what is on
// trial may be a redhen that does not even start.
func (s *bootState) superviseTrial() {
	l, err := slot.Open()
	if err != nil {
		if !errors.Is(err, slot.ErrNoSlots) {
			log.Print(err)
		}
		return
	}
	enforceTrialTimeout(l, layout.TrialTimeoutFromCmdline(s.cmdline()))
}

// enforceTrialTimeout returns when the slot is not on trial.
func enforceTrialTimeout(l slot.Loader, timeout time.Duration) {
	trial, err := l.OnTrial()
	if err != nil {
		log.Print(err)
		return // it cannot be confirmed either, and nothing is gained by a restart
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
