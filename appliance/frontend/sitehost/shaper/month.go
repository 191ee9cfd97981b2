package shaper

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"redhen/provision/atomicfile"
)

const (
	usualMonth = 100_000_000_000 // bytes
	days       = 30
	day        = 24 * time.Hour
	noteEvery  = time.Minute
)

// month counts what visitors got. Each day a thirtieth comes back; a house that has sent all rests until one has.
type month struct {
	limit int64

	mu    sync.Mutex // guards what follows
	note  note
	noted int64 // Sent, as the file has it
}

// note is what the file holds.
type note struct {
	Sent  int64     `json:"sent"` // bytes that had not come back
	At    time.Time `json:"at"`
	Rests bool      `json:"rests,omitempty"`
}

func openMonth(cfg Config) *month {
	m := &month{limit: cmp.Or(cfg.Monthly, usualMonth)}
	if raw, ok := atomicfile.Checked(cfg.File, 1<<10); cfg.File == "" || !ok || json.Unmarshal(raw, &m.note) != nil {
		m.note = note{}
	}
	m.noted = m.note.Sent
	return m
}

// count adds bytes, and returns the month as it is now. A clock that was set back gives nothing back.
func (m *month) count(n int64) note {
	m.mu.Lock()
	defer m.mu.Unlock()
	if passed := time.Since(m.note.At); passed < 0 || passed >= time.Minute {
		back := float64(m.limit) * max(min(passed.Hours()/24/days, 1), 0)
		m.note.Sent, m.note.At = max(m.note.Sent-int64(back), 0), time.Now()
	}
	m.note.Sent = min(m.note.Sent+n, m.limit)
	m.note.Rests = m.note.Sent == m.limit || m.note.Rests && m.note.Sent > m.limit-m.limit/days
	return m.note
}

// Month is what visitors from outside got of the house.
type Month struct {
	Sent, Limit int64 // bytes
	// Until is when the house answers strangers again; zero while it does.
	Until time.Time
}

// Spent reports whether the house has sent strangers all that it gives for now.
func (m Month) Spent() bool { return !m.Until.IsZero() }

// Month tells of the last 30 days.
func (l *Line) Month() Month {
	n, limit := l.month.count(0), l.month.limit
	m := Month{Sent: n.Sent, Limit: limit}
	if n.Rests {
		m.Until = n.At.Add(time.Duration(float64(n.Sent-limit+limit/days) / float64(limit) * float64(days*day)))
	}
	return m
}

// Run notes the month now and then, and when ctx ends. A power cut forgets a thousandth of it.
func (l *Line) Run(ctx context.Context) error {
	for ended := false; !ended; {
		if ended = pause(ctx, noteEvery) != nil; !ended {
			l.gauge.now(false) // it learns what beats take on a quiet line
		}
		if err := l.month.keep(l.cfg.File); err != nil {
			l.cfg.Logger.Warn("what visitors got is not noted", "err", err)
		}
	}
	return nil
}

// keep spares the card: what is less than a thousandth of the month waits.
func (m *month) keep(file string) error {
	n := m.count(0)
	m.mu.Lock()
	m.noted = min(m.noted, n.Sent)
	due := n.Sent-m.noted > m.limit/1000 || n.Rests && n.Sent > m.noted
	m.mu.Unlock()
	if !due || file == "" {
		return nil
	}
	raw, err := json.Marshal(n)
	if err == nil {
		err = atomicfile.Keep(file, raw)
	}
	if err == nil {
		m.mu.Lock()
		m.noted = n.Sent
		m.mu.Unlock()
	}
	return err
}
