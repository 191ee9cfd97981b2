package monitor

import (
	"context"
	"sync"

	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// maxLastReportAge is the age up to which [Monitor.LastReport] uses facts. The poll of an idle circle
// renews them before that.
const maxLastReportAge = idleStatusMaxAge + 2*PollInterval

// collectedFacts holds the result of collectFacts, and the reports that have been built from it.
type collectedFacts struct {
	facts   rules.Facts
	reports sync.Map // from *i18n.Translator to status.Report
}

// LastReport returns a report of the facts that were collected last, in the language of ctx. It asks
// no other box, so every page can call it. The report does not account for writes since then. Without
// recent facts, it is zero.
func (m *Monitor) LastReport(ctx context.Context) status.Report {
	last := m.lastFacts.Load()
	if last == nil || len(last.facts.BoxStatuses) == 0 || m.cfg.Now().Sub(last.facts.Now).Abs() > maxLastReportAge {
		return status.Report{}
	}
	return last.report(i18n.FromContext(ctx))
}

// report returns the report of the facts in one language.
func (c *collectedFacts) report(tr *i18n.Translator) status.Report {
	if built, ok := c.reports.Load(tr); ok {
		return built.(status.Report)
	}
	f := c.facts
	f.Translator = tr
	r := rules.BuildReport(f)
	c.reports.Store(tr, r)
	return r
}
