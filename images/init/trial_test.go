package main

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/images/layout"
	"redhen/images/update/slot"
)

// fakeLoader is a boot loader that records the calls made to it.
type fakeLoader struct {
	slot.Loader
	mu           sync.Mutex // guards onTrial
	onTrial      bool
	err          error
	restartedAt  time.Time
	discardCalls int
}

func (l *fakeLoader) RunningSlot() layout.Slot { return layout.SlotB }
func (l *fakeLoader) OnTrial() (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.onTrial, l.err
}

func (l *fakeLoader) confirm() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.onTrial = false
}
func (l *fakeLoader) DiscardFailedTrial() error { l.discardCalls++; return nil }
func (l *fakeLoader) Restart() error            { l.restartedAt = time.Now(); return nil }

func TestTrialTimeout_RebootsUnconfirmedSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, begin := &fakeLoader{onTrial: true}, time.Now()
		enforceTrialTimeout(l, layout.DefaultTrialTimeout)
		if got := l.restartedAt.Sub(begin); got != layout.DefaultTrialTimeout {
			t.Errorf("restarted after %v, want %v", got, layout.DefaultTrialTimeout)
		}
	})
}

func TestTrialTimeout_LeavesConfirmedSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLoader{onTrial: true}
		time.AfterFunc(time.Minute, l.confirm)
		enforceTrialTimeout(l, layout.DefaultTrialTimeout)
		if !l.restartedAt.IsZero() {
			t.Error("a slot that was confirmed in time was restarted")
		}
	})
}

func TestTrialTimeout_NoRebootWithoutTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, l := range []*fakeLoader{{}, {onTrial: true, err: errors.New("no FAT")}} {
			begin := time.Now()
			enforceTrialTimeout(l, layout.DefaultTrialTimeout)
			if !l.restartedAt.IsZero() || time.Since(begin) != 0 {
				t.Errorf("%v: restarted %v", l.err, l.restartedAt)
			}
			if want := map[bool]int{true: 1}[l.err == nil]; l.discardCalls != want {
				t.Errorf("%v: what was tried before was forgotten %d times, want %d", l.err, l.discardCalls, want)
			}
		}
	})
}
