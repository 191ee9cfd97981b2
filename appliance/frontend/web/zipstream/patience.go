package zipstream

import (
	"context"
	"time"
)

const (
	patienceTries = 3 // after one, two and four seconds
	patienceBack  = time.Minute
)

// Patience is that of one who saves many files: a line that is gone for seconds costs none
// of them, and a thousand that are missing cost the seconds of one. The zero value is ready.
type Patience struct{ lost time.Time }

// Try calls fn, and again after a pause while it says that this may help; but only once
// when pauses were in vain within the last minute.
func (p *Patience) Try(ctx context.Context, fn func() (again bool)) {
	for try := 0; fn() && time.Since(p.lost) > patienceBack; try++ {
		if try == patienceTries {
			p.lost = time.Now()
			return
		}
		select {
		case <-time.After(time.Second << try):
		case <-ctx.Done():
			return
		}
	}
}
