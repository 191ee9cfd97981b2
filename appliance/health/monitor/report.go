package monitor

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// reportCache holds the facts behind the latest report.
type reportCache struct {
	requestCount atomic.Uint64

	lock *semaphore.Weighted // guards the fields below, and is held while the boxes are queried
	*collectedFacts
	lastRequest uint64 // the last request that arrived before the facts were collected
	fingerprint string // the result of circleFingerprint at that time
	// nodeActivity is closed by the first activity at the node since then. It may be nil.
	nodeActivity <-chan struct{}
}

// Report returns the state of the circle in the language of ctx. It accounts for every write that
// this box knew of before the call, but what only another box knows may be as old as
// [Config.ReportMaxAge]. Report fails on a box that is in no circle.
func (m *Monitor) Report(ctx context.Context) (status.Report, error) {
	return m.report(ctx, m.cfg.ReportMaxAge)
}

// BriefReport is like [Monitor.Report], but may leave out spaces that have all their copies and nothing
// to report, except the named ones; see [rules.Facts.WithoutRoutineSpaces]. It is for pages that neither
// list nor count all spaces.
func (m *Monitor) BriefReport(ctx context.Context, spaces ...string) (r status.Report, err error) {
	err = m.withCurrentFacts(ctx, m.cfg.ReportMaxAge, func(c *reportCache) { r = c.briefReport(i18n.FromContext(ctx), spaces) })
	return r, err
}

// FreshReport is like [Monitor.Report], but always queries the other boxes. A script needs that when
// it writes at one box and then checks the status at another.
func (m *Monitor) FreshReport(ctx context.Context) (status.Report, error) { return m.report(ctx, 0) }

func (m *Monitor) report(ctx context.Context, maxAge time.Duration) (r status.Report, err error) {
	err = m.withCurrentFacts(ctx, maxAge, func(c *reportCache) { r = c.report(i18n.FromContext(ctx)) })
	return r, err
}

// SuspectedSameHouseBoxes returns the boxes that seem to be in this house although they are
// registered in another; see [rules.Facts.SuspectedSameHouseBoxes].
func (m *Monitor) SuspectedSameHouseBoxes(ctx context.Context) (boxes []facts.Box, err error) {
	err = m.withCurrentFacts(ctx, m.cfg.ReportMaxAge, func(c *reportCache) { boxes = c.facts.SuspectedSameHouseBoxes() })
	return boxes, err
}

// withCurrentFacts refreshes the cache if necessary and calls use while it is locked. Requests that
// wait at the same time share one query.
func (m *Monitor) withCurrentFacts(ctx context.Context, maxAge time.Duration, use func(*reportCache)) error {
	c := &m.reportCache
	request := c.requestCount.Add(1)
	if err := c.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.lock.Release(1)
	if request > c.lastRequest && !m.isReportCacheCurrent(ctx, maxAge) {
		lastRequest, fingerprint := c.requestCount.Load(), m.circleFingerprint()
		nodeActivity := callIfSet(m.cfg.NodeActivity)
		services := make(chan rules.Facts, 1)
		go func() { services <- m.serviceFacts(ctx) }() // in parallel, because both wait for other boxes
		f, err := m.collectFacts(ctx, 0)
		s := <-services
		f.DownServices, f.UnsavedServices = s.DownServices, s.UnsavedServices
		if err != nil {
			return err
		}
		c.collectedFacts = &collectedFacts{facts: f}
		c.lastRequest = lastRequest
		c.fingerprint = fingerprint
		c.nodeActivity = nodeActivity
		m.lastFacts.Store(c.collectedFacts) // a page that also calls LastReport then builds only one report
	}
	use(c)
	return nil
}

func (m *Monitor) serviceFacts(ctx context.Context) (f rules.Facts) {
	if m.cfg.AddServiceFacts != nil {
		m.cfg.AddServiceFacts(ctx, &f)
	}
	return f
}

// isReportCacheCurrent reports whether the cached facts are recent and nothing has changed on this
// box since. Age alone is not enough: a report from just before a write would call it replicated.
func (m *Monitor) isReportCacheCurrent(ctx context.Context, maxAge time.Duration) bool {
	c := &m.reportCache
	select {
	case <-c.nodeActivity: // this spares reading the status of all spaces twice
		return false
	default:
	}
	if len(c.facts.BoxStatuses) == 0 || m.cfg.Now().Sub(c.facts.Now).Abs() >= maxAge || m.circleFingerprint() != c.fingerprint {
		return false
	}
	_, unchanged := m.compareLocalStatus(ctx, c.facts.BoxStatuses[0])
	return unchanged
}

// circleFingerprint returns a string that changes whenever the circle's membership, the settings of
// this box, the backups, or the set of users whose files other boxes refuse to store changes. Such
// a change invalidates the cached report.
func (m *Monitor) circleFingerprint() (sum string) {
	circlestate.Inspect(m.cfg.RaftNode, func(v circlestate.View) {
		sum = fmt.Sprint(v.Roster().ChangeCount(), v.BoxSettings(m.cfg.Box), storageRefusalsFingerprint(v))
	})
	if m.cfg.AddFacts != nil {
		var f rules.Facts
		m.cfg.AddFacts(&f)
		sum += fmt.Sprint(f.OverduePartners, f.HeldPartners, f.Backups, f.BackupCode)
		sum += fmt.Sprint(f.Restore.IsPaused, f.Restore.IsCounting, len(f.Restore.BytesBySpace))
	}
	return sum
}
