package datadisk

import (
	"sync"
	"time"
)

// minEstimateTime is how long a job runs before its speed predicts the remaining time.
const minEstimateTime = 10 * time.Second

// Progress says how far a job is.
type Progress struct {
	Percent   int           // 0 to 99
	Remaining time.Duration // an estimate; 0 if there is none yet
}

// Meter measures the progress of a job in bytes. The zero value is ready and safe for concurrent use.
type Meter struct {
	mu                   sync.Mutex // guards the fields below
	total, done, skipped int64      // skipped is work of an earlier run, and is not part of the other two
	began                time.Time
}

// Write counts the bytes as done.
func (m *Meter) Write(b []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.done += int64(len(b)); m.began.IsZero() {
		m.began = time.Now()
	}
	return len(b), nil
}

// Progress returns the current progress.
func (m *Meter) Progress() (p Progress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p.Percent = int(min(99, 100*(m.done+m.skipped)/max(m.total+m.skipped, 1)))
	if elapsed := time.Since(m.began); m.done > 0 && elapsed >= minEstimateTime {
		p.Remaining = time.Duration(max(1, elapsed.Seconds()*float64(m.total-m.done)/float64(m.done))) * time.Second
	}
	return p
}

func (m *Meter) expect(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.total += bytes
}

func (m *Meter) skip(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.skipped += bytes
}

func (m *Meter) isEmpty() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total+m.skipped == 0
}
