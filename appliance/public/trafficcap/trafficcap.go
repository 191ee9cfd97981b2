// Package trafficcap keeps a box on a metered line within the monthly traffic that its keeper
// allows. It counts the box's internet traffic by day, and tells the circle which transfers must
// wait until the count restarts.
//
// Extra copies wait first, so that a large backlog cannot use up the traffic that the month's new
// files need in order to reach a second house.
package trafficcap

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"sync"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p/lan"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

const (
	extraCopiesPercent = 80              // of the cap, from which extra copies wait
	cappedInterval     = 5 * time.Second // between checks of a box that has a cap
	uncappedInterval   = time.Minute
	keptDays           = 62
	maxFileBytes       = 16 << 10
	// The file is saved after a 500th of the cap, or after this many bytes if that is less. A power
	// cut loses at most that much of the count.
	maxUnsavedBytes = 200 << 20
	// MinMonthlyBytes is the lowest cap. Raft messages and heartbeats are never held back.
	MinMonthlyBytes = 1_000_000_000
)

// Settings reads and changes the settings of this box. [circle.Circle] implements it.
type Settings interface {
	BoxSettings() (circlestate.BoxSettings, error)
	UpdateBoxSettings(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
	UpdateTrafficHold(ctx context.Context, hold func(circlestate.TrafficCap) circlestate.TrafficHold) error
	FormatLevels() (agreed, reported uint64, err error)
}

// Config holds the dependencies of a [Tracker]. All fields are required.
type Config struct {
	Meter    *lan.Meter
	Settings Settings
	File     string           // stores the count
	Now      func() time.Time // in the box's time zone
	Logger   *slog.Logger
}

// Tracker counts the traffic of a box and enforces its cap. It is safe for concurrent use.
type Tracker struct {
	cfg Config

	mu           sync.Mutex       // guards the fields below
	bytesByDay   map[string]int64 // by date, as 2006-01-02
	unsavedBytes int64
}

// Open returns a Tracker that continues the stored count. If the file is lost, the count restarts.
func Open(cfg Config) *Tracker {
	t := &Tracker{cfg: cfg}
	if raw, err := atomicfile.ReadWithBackup(cfg.File, maxFileBytes); err != nil || json.Unmarshal(raw, &t.bytesByDay) != nil || t.bytesByDay == nil {
		t.bytesByDay = map[string]int64{}
	}
	return t
}

// Usage is the traffic of the current period.
type Usage struct {
	circlestate.TrafficCap // zero if the box has no cap
	UsedBytes              int64
	Since, ResetsAt        time.Time
}

// Usage returns the traffic since the count last restarted. Without a cap, that is the calendar
// month.
func (t *Tracker) Usage() Usage {
	settings, _ := t.cfg.Settings.BoxSettings() // a box without a circle has no cap
	return t.usageUnder(settings.TrafficCap)
}

// usageUnder returns the usage of the period that c defines, with the hold that it calls for.
func (t *Tracker) usageUnder(c circlestate.TrafficCap) Usage {
	now := t.cfg.Now()
	u := Usage{TrafficCap: c}
	u.Since, u.ResetsAt = c.Period(now)
	first, end := u.Since.Format(time.DateOnly), u.ResetsAt.Format(time.DateOnly)
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.cfg.Meter.Take(); n > 0 {
		t.bytesByDay[now.Format(time.DateOnly)] += n
		t.unsavedBytes += n
	}
	for day, n := range t.bytesByDay {
		if first <= day && day < end {
			u.UsedBytes += n
		}
	}
	switch {
	case c.MonthlyBytes > 0 && u.UsedBytes >= c.MonthlyBytes:
		u.Hold = circlestate.HoldNewContent
	case c.MonthlyBytes > 0 && u.UsedBytes >= c.MonthlyBytes/100*extraCopiesPercent:
		u.Hold = circlestate.HoldExtraCopies
	default:
		u.Hold = circlestate.HoldNothing
	}
	return u
}

// ExhaustedUntil returns when the count restarts, or the zero time unless the cap is used up.
func (t *Tracker) ExhaustedUntil() time.Time {
	if u := t.Usage(); u.Hold == circlestate.HoldNewContent {
		return u.ResetsAt
	}
	return time.Time{}
}

// Describe returns sentences that say how much traffic was used and what waits.
func (u Usage) Describe(tr *i18n.Translator) string {
	args := []any{"used", tr.FormatBytes(u.UsedBytes), "cap", tr.FormatBytes(u.MonthlyBytes), "since", tr.FormatDate(u.Since), "until", tr.FormatDate(u.ResetsAt)}
	switch {
	case u.MonthlyBytes == 0:
		return tr.Translate("traffic.used", args...)
	case u.Hold == circlestate.HoldExtraCopies:
		return tr.Translate("traffic.used.low", args...)
	case u.Hold == circlestate.HoldNewContent:
		return tr.Translate("traffic.used.all", args...)
	}
	return tr.Translate("traffic.used.of", args...)
}

// SetCap sets the monthly cap in bytes, or removes it if monthlyBytes is zero. A resetDay of zero
// keeps the day on which the count restarts. The account by must be the keeper of this box.
func (t *Tracker) SetCap(ctx context.Context, by ident.AccountID, monthlyBytes int64, resetDay int) error {
	level, _, err := t.cfg.Settings.FormatLevels()
	switch {
	case err != nil:
		return err
	case monthlyBytes != 0 && monthlyBytes < MinMonthlyBytes:
		return i18n.Refusal("too-small", "traffic.no.too-small")
	case resetDay < 0 || resetDay > circlestate.MaxTrafficResetDay:
		return i18n.Refusal("bad-day", "traffic.no.bad-day")
	case monthlyBytes != 0 && level < circlestate.TrafficCapMinFormatLevel:
		return i18n.Refusal("update-first", "traffic.no.update-first")
	}
	return t.cfg.Settings.UpdateBoxSettings(ctx, by, func(s *circlestate.BoxSettings) {
		if resetDay == 0 {
			resetDay = max(s.TrafficCap.ResetDay, 1)
		}
		if s.TrafficCap = (circlestate.TrafficCap{}); monthlyBytes > 0 {
			s.TrafficCap = t.usageUnder(circlestate.TrafficCap{MonthlyBytes: monthlyBytes, ResetDay: resetDay}).TrafficCap
		}
	})
}

// Run saves the count and publishes what must wait, until ctx is done. It returns nil.
func (t *Tracker) Run(ctx context.Context) error {
	defer t.save(1)
	for refreshed := (time.Time{}); ; {
		if time.Since(refreshed) >= uncappedInterval {
			t.cfg.Meter.SetInterfaces(lan.CurrentInterfaces())
			refreshed = time.Now()
		}
		if sleep.For(ctx, t.check(ctx)) != nil {
			return nil
		}
	}
}

// check brings the file and the published hold up to date, and returns when to check again.
func (t *Tracker) check(ctx context.Context) time.Duration {
	settings, _ := t.cfg.Settings.BoxSettings() // a box without a circle has no cap
	u := t.usageUnder(settings.TrafficCap)
	if u.MonthlyBytes == 0 {
		t.save(maxUnsavedBytes)
		return uncappedInterval
	}
	t.save(min(u.MonthlyBytes/500, maxUnsavedBytes))
	if u.Hold != settings.TrafficCap.Hold {
		t.save(1) // so that a restart cannot lift the hold
		err := t.cfg.Settings.UpdateTrafficHold(ctx, func(c circlestate.TrafficCap) circlestate.TrafficHold { return t.usageUnder(c).Hold })
		if err != nil && ctx.Err() == nil {
			t.cfg.Logger.Debug("cannot publish the traffic hold", "err", err) // the next check retries
		}
	}
	return cappedInterval
}

// save writes the count if at least threshold bytes are unsaved. It drops the days that are far from
// today only when there are too many, so that a clock that is briefly wrong loses nothing.
func (t *Tracker) save(threshold int64) {
	t.usageUnder(circlestate.TrafficCap{}) // collects the meter
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.unsavedBytes < threshold {
		return
	}
	if now := t.cfg.Now(); len(t.bytesByDay) > 2*keptDays {
		first, last := now.AddDate(0, 0, -keptDays).Format(time.DateOnly), now.Format(time.DateOnly)
		maps.DeleteFunc(t.bytesByDay, func(day string, _ int64) bool { return day < first || day > last })
	}
	raw, err := json.Marshal(t.bytesByDay)
	if err == nil {
		err = atomicfile.WriteWithBackup(t.cfg.File, raw)
	}
	if t.unsavedBytes = 0; err != nil { // a full disk is tried again after the next threshold
		t.cfg.Logger.Warn("cannot save the traffic count", "err", err)
	}
}
