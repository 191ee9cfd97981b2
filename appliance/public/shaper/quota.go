package shaper

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/sleep"
)

const (
	defaultMonthlyQuotaBytes = 100_000_000_000 // 100 GB
	quotaWindowDays          = 30
	day                      = 24 * time.Hour
	usageSaveInterval        = time.Minute
)

// monthlyQuota counts the bytes sent to visitors against the monthly quota. A thirtieth of the
// quota becomes available again each day. A house that has used its whole quota refuses anonymous
// visitors until a thirtieth is available again.
type monthlyQuota struct {
	limitBytes int64

	mu                 sync.Mutex // guards the fields below
	usage              usageRecord
	persistedSentBytes int64 // the byte count that was last written to the usage file
}

// usageRecord is the content of the usage file.
type usageRecord struct {
	SentBytes   int64     `json:"sent"` // bytes sent that still count against the quota
	UpdatedAt   time.Time `json:"at"`
	IsExhausted bool      `json:"rests,omitempty"`
}

func loadMonthlyQuota(cfg Config) *monthlyQuota {
	m := &monthlyQuota{limitBytes: cmp.Or(cfg.MonthlyQuotaBytes, defaultMonthlyQuotaBytes)}
	if raw, ok := atomicfile.ReadVerified(cfg.UsageFile, 1<<10); cfg.UsageFile == "" || !ok || json.Unmarshal(raw, &m.usage) != nil {
		m.usage = usageRecord{}
	}
	m.persistedSentBytes = m.usage.SentBytes
	return m
}

// add counts n more bytes and returns the current usage. Setting the clock back frees no quota.
func (m *monthlyQuota) add(n int64) usageRecord {
	m.mu.Lock()
	defer m.mu.Unlock()
	if elapsed := time.Since(m.usage.UpdatedAt); elapsed < 0 || elapsed >= time.Minute {
		restored := float64(m.limitBytes) * max(min(elapsed.Hours()/24/quotaWindowDays, 1), 0)
		m.usage.SentBytes, m.usage.UpdatedAt = max(m.usage.SentBytes-int64(restored), 0), time.Now()
	}
	m.usage.SentBytes = min(m.usage.SentBytes+n, m.limitBytes)
	m.usage.IsExhausted = m.usage.SentBytes == m.limitBytes || m.usage.IsExhausted && m.usage.SentBytes > m.limitBytes-m.limitBytes/quotaWindowDays
	return m.usage
}

// Usage reports how much the house has sent to external visitors.
type Usage struct {
	SentBytes, LimitBytes int64 // bytes sent, and the monthly quota in bytes
	// ResumesAt is the time at which the house serves anonymous visitors again. It is zero while
	// the house serves them.
	ResumesAt time.Time
	// IsBoxCapped means that the cause is the traffic cap of the whole box.
	IsBoxCapped bool
}

// IsExhausted reports whether the house has used up its quota for anonymous visitors for now.
func (u Usage) IsExhausted() bool { return !u.ResumesAt.IsZero() }

// MonthlyUsage returns the usage of the last 30 days.
func (s *Shaper) MonthlyUsage() Usage {
	n, limit := s.quota.add(0), s.quota.limitBytes
	m := Usage{SentBytes: n.SentBytes, LimitBytes: limit}
	if n.IsExhausted {
		m.ResumesAt = n.UpdatedAt.Add(time.Duration(float64(n.SentBytes-limit+limit/quotaWindowDays) / float64(limit) * float64(quotaWindowDays*day)))
	}
	if s.cfg.TrafficCappedUntil != nil {
		if until := s.cfg.TrafficCappedUntil(); until.After(m.ResumesAt) {
			m.ResumesAt, m.IsBoxCapped = until, true
		}
	}
	return m
}

// Run saves the number of bytes sent to visitors to the usage file periodically, and once more when
// ctx is done. After a power failure, the saved number may be too low by about a thousandth of the
// monthly quota.
func (s *Shaper) Run(ctx context.Context) error {
	for ended := false; !ended; {
		if ended = sleep.For(ctx, usageSaveInterval) != nil; !ended {
			s.rateEstimator.updateRate(false) // sample heartbeat round-trip times while the uplink is idle, as a baseline for detecting congestion
		}
		if err := s.quota.save(s.cfg.UsageFile); err != nil {
			s.cfg.Logger.Warn("cannot save public traffic usage", "err", err)
		}
	}
	return nil
}

// save writes the usage to the file. To reduce wear on the SD card, it skips an increase of less
// than a thousandth of the quota, unless the quota is exhausted.
func (m *monthlyQuota) save(file string) error {
	n := m.add(0)
	m.mu.Lock()
	m.persistedSentBytes = min(m.persistedSentBytes, n.SentBytes)
	due := n.SentBytes-m.persistedSentBytes > m.limitBytes/1000 || n.IsExhausted && n.SentBytes > m.persistedSentBytes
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
		m.persistedSentBytes = n.SentBytes
		m.mu.Unlock()
	}
	return err
}
