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
	defaultMonthlyQuotaBytes = 100_000_000_000 // bytes
	quotaWindowDays          = 30
	day                      = 24 * time.Hour
	usageSaveInterval        = time.Minute
)

// monthlyQuota counts what visitors got. Each day a thirtieth comes back; a house that has sent all rests until one has.
type monthlyQuota struct {
	limit int64

	mu         sync.Mutex // guards what follows
	usage      usageRecord
	savedBytes int64 // Sent, as the file has it
}

// usageRecord is what the file holds.
type usageRecord struct {
	Sent      int64     `json:"sent"` // bytes that had not come back
	At        time.Time `json:"at"`
	Exhausted bool      `json:"rests,omitempty"`
}

func loadMonthlyQuota(cfg Config) *monthlyQuota {
	m := &monthlyQuota{limit: cmp.Or(cfg.MonthlyQuotaBytes, defaultMonthlyQuotaBytes)}
	if raw, ok := atomicfile.ReadVerified(cfg.UsageFile, 1<<10); cfg.UsageFile == "" || !ok || json.Unmarshal(raw, &m.usage) != nil {
		m.usage = usageRecord{}
	}
	m.savedBytes = m.usage.Sent
	return m
}

// add adds bytes, and returns the month as it is now. A clock that was set back gives nothing back.
func (m *monthlyQuota) add(n int64) usageRecord {
	m.mu.Lock()
	defer m.mu.Unlock()
	if elapsed := time.Since(m.usage.At); elapsed < 0 || elapsed >= time.Minute {
		restored := float64(m.limit) * max(min(elapsed.Hours()/24/quotaWindowDays, 1), 0)
		m.usage.Sent, m.usage.At = max(m.usage.Sent-int64(restored), 0), time.Now()
	}
	m.usage.Sent = min(m.usage.Sent+n, m.limit)
	m.usage.Exhausted = m.usage.Sent == m.limit || m.usage.Exhausted && m.usage.Sent > m.limit-m.limit/quotaWindowDays
	return m.usage
}

// Usage is what visitors from outside got of the house.
type Usage struct {
	Sent, Limit int64 // bytes
	// ResumesAt is when the house answers strangers again; zero while it does.
	ResumesAt time.Time
}

// IsExhausted reports whether the house has sent strangers all that it gives for now.
func (m Usage) IsExhausted() bool { return !m.ResumesAt.IsZero() }

// MonthlyUsage tells of the last 30 days.
func (l *Shaper) MonthlyUsage() Usage {
	n, limit := l.quota.add(0), l.quota.limit
	m := Usage{Sent: n.Sent, Limit: limit}
	if n.Exhausted {
		m.ResumesAt = n.At.Add(time.Duration(float64(n.Sent-limit+limit/quotaWindowDays) / float64(limit) * float64(quotaWindowDays*day)))
	}
	return m
}

// Run notes the month now and then, and when ctx ends. A power cut forgets a thousandth of it.
func (l *Shaper) Run(ctx context.Context) error {
	for ended := false; !ended; {
		if ended = sleepContext(ctx, usageSaveInterval) != nil; !ended {
			l.estimator.updateRate(false) // it learns what beats take on a quiet line
		}
		if err := l.quota.save(l.cfg.UsageFile); err != nil {
			l.cfg.Logger.Warn("what visitors got is not noted", "err", err)
		}
	}
	return nil
}

// save spares the card: what is less than a thousandth of the month waits.
func (m *monthlyQuota) save(file string) error {
	n := m.add(0)
	m.mu.Lock()
	m.savedBytes = min(m.savedBytes, n.Sent)
	due := n.Sent-m.savedBytes > m.limit/1000 || n.Exhausted && n.Sent > m.savedBytes
	m.mu.Unlock()
	if !due || file == "" {
		return nil
	}
	raw, err := json.Marshal(n)
	if err == nil {
		err = atomicfile.WriteWithBackup(file, raw)
	}
	if err == nil {
		m.mu.Lock()
		m.savedBytes = n.Sent
		m.mu.Unlock()
	}
	return err
}
