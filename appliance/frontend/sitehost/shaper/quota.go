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
	defaultMonthlyQuotaBytes = 100_000_000_000 // 100 GB
	quotaWindowDays          = 30
	day                      = 24 * time.Hour
	usageSaveInterval        = time.Minute
)

// monthlyQuota counts the bytes sent to visitors against the monthly quota. A thirtieth of the
// quota is restored each day. A house that has used its whole quota refuses anonymous visitors
// until a thirtieth has been restored.
type monthlyQuota struct {
	limit int64

	mu         sync.Mutex // guards the fields below
	usage      usageRecord
	savedBytes int64 // the value of Sent in the usage file
}

// usageRecord is the content of the usage file.
type usageRecord struct {
	Sent      int64     `json:"sent"` // bytes sent and not yet restored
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

// add counts n more bytes and returns the current usage. Setting the clock back restores no quota.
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

// Usage reports how much the house has sent to external visitors.
type Usage struct {
	Sent, Limit int64 // bytes
	// ResumesAt is the time at which the house serves anonymous visitors again. It is zero while
	// the house serves them.
	ResumesAt time.Time
}

// IsExhausted reports whether the house has used up its quota for anonymous visitors for now.
func (m Usage) IsExhausted() bool { return !m.ResumesAt.IsZero() }

// MonthlyUsage returns the usage of the last 30 days.
func (l *Shaper) MonthlyUsage() Usage {
	n, limit := l.quota.add(0), l.quota.limit
	m := Usage{Sent: n.Sent, Limit: limit}
	if n.Exhausted {
		m.ResumesAt = n.At.Add(time.Duration(float64(n.Sent-limit+limit/quotaWindowDays) / float64(limit) * float64(quotaWindowDays*day)))
	}
	return m
}

// Run saves the monthly usage periodically, and once more when ctx is done. A power failure loses
// about a thousandth of the quota from the count.
func (l *Shaper) Run(ctx context.Context) error {
	for ended := false; !ended; {
		if ended = sleepContext(ctx, usageSaveInterval) != nil; !ended {
			l.estimator.updateRate(false) // learns the heartbeat round-trip times of an idle uplink
		}
		if err := l.quota.save(l.cfg.UsageFile); err != nil {
			l.cfg.Logger.Warn("what visitors got is not noted", "err", err)
		}
	}
	return nil
}

// save writes the usage to the file. To reduce wear on the SD card, it skips an increase of less
// than a thousandth of the quota, unless the quota is exhausted.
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
