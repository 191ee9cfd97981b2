package monitor

import (
	"context"
	"slices"
	"strings"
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
	reports sync.Map // from *i18n.Translator or briefKey to status.Report
}

// briefKey identifies a brief report of some facts.
type briefKey struct {
	translator *i18n.Translator
	spaces     string
}

// LastReport returns a report of the facts that were collected last, in the language of ctx. It asks
// no other box, so every page can call it. The report does not account for writes since then. Without
// recent facts, it is zero. It leaves out the same spaces as [Monitor.BriefReport].
func (m *Monitor) LastReport(ctx context.Context, spaces ...string) status.Report {
	last := m.lastFacts.Load()
	if last == nil || len(last.facts.BoxStatuses) == 0 || m.cfg.Now().Sub(last.facts.Now).Abs() > maxLastReportAge {
		return status.Report{}
	}
	return last.briefReport(i18n.FromContext(ctx), spaces)
}

// briefReport is like report, but may leave out the routine spaces that are not named.
func (c *collectedFacts) briefReport(tr *i18n.Translator, spaces []string) status.Report {
	key := briefKey{tr, strings.Join(slices.Compact(slices.Clone(spaces)), "/")}
	if built, ok := c.reports.Load(key); ok {
		return built.(status.Report)
	}
	f := c.facts.WithoutRoutineSpaces(spaces...)
	if 2*len(f.Circle.Spaces) > len(c.facts.Circle.Spaces) { // all users can share the full report
		return c.report(tr)
	}
	f.Translator = tr
	r := rules.BuildReport(f)
	c.reports.Store(key, r)
	return r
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
