package web

import (
	"context"
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/diagram"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/status"
	"redhen/raftnode/fsm/circlestate"
)

// circleStatusPanel is the part of the circle page that answers the question "Is everything safe?".
type circleStatusPanel struct {
	status.Report
	Summary                   status.Summary // status summary of the current user's files
	Diagram                   template.HTML
	HasIndirectlyReachedHouse bool // some house is not reachable directly
	ActionCards               []page.ActionCard
	Backups                   []backupRow
	ShownFaults               []faultCard
}

// faultCard is a fault on the circle page.
type faultCard struct {
	status.Fault
	// NeedsOtherKeeper means that a larger disk would help, but that the user cannot set it up here.
	NeedsOtherKeeper bool
}

// needsOtherKeeper reports whether f is about the disk of a box other than this one, or of a box
// that the user does not keep.
func needsOtherKeeper(r status.Report, f status.Fault, keepsThisBox bool) bool {
	switch f.Code {
	case status.CodeDiskFull, status.CodeDiskNearlyFull, status.CodeBetterDiskAvailable:
		return !keepsThisBox
	case status.CodeNoSpaceForSecondCopy, status.CodeNoSpaceForCopy:
		return !keepsThisBox || !slices.ContainsFunc(r.Spaces, func(s status.Space) bool {
			return slices.Contains(f.AffectedSpaces, s.Name) && slices.Contains(s.FullHouses, r.House)
		})
	}
	return false
}

// actionShowMissing is the action of a summary whose button leads straight to /circle/missing.
const actionShowMissing status.SuggestedAction = "see-missing"

// withDirectAction returns s with actionShowMissing if the user's only loss is stranded writes.
func (q *request) withDirectAction(r status.Report, s status.Summary) status.Summary {
	isOtherLoss := func(f status.Fault) bool { return s.LinksToFault(f) && f.Code != status.CodeWritesStranded }
	if s.Action == status.ActionShowLostFiles && r.HasStrandedWritesOf(q.UserSession.LoginName) && !slices.ContainsFunc(r.Faults, isOtherLoss) {
		s.Action = actionShowMissing
	}
	return s
}

// eventLogDay holds the event log lines of one day.
type eventLogDay struct {
	DateLabel string
	Lines     []eventlog.Line
}

const maxEventLogLines = 100

// statusReport returns the status report of the circle. It logs the error and returns false if the
// report is unavailable.
func (q *request) statusReport() (status.Report, bool) { return q.loadStatusReport(q.R.Context()) }

func (q *request) loadStatusReport(ctx context.Context) (status.Report, bool) {
	return q.checkReport(q.cfg.StatusReporter.Report(ctx))
}

// homeReport returns the brief report on which the home page is based. It is zero if it is unavailable.
func (q *request) homeReport() status.Report {
	r, _ := q.checkReport(q.cfg.StatusReporter.BriefReport(q.R.Context(), q.UserSession.LoginName))
	return r
}

func (q *request) checkReport(r status.Report, err error) (status.Report, bool) {
	if err != nil && q.R.Context().Err() == nil {
		q.cfg.Logger.Warn("cannot build status report", "err", err)
	}
	return r, err == nil
}

// loadCircleStatus builds the status part of the circle page. It returns nil if the status report
// is unavailable.
func (q *request) loadCircleStatus() *circleStatusPanel {
	r, ok := q.statusReportWithLinks()
	if !ok {
		return nil
	}
	s := &circleStatusPanel{Report: r, Summary: r.SummaryFor(q.Translator, q.UserSession.LoginName, q.IsKeeper()), Diagram: diagram.RenderCircle(r, q.Translator)}
	cards, faults := q.cardsAndFaults(r)
	s.Summary, s.ActionCards = q.withDirectAction(r, s.Summary), cards
	for _, f := range faults {
		s.ShownFaults = append(s.ShownFaults, faultCard{f, needsOtherKeeper(r, f, q.IsKeeperOfThisBox())})
	}
	s.Backups = q.listBackups(r, func(status.Space) bool { return true })
	s.HasIndirectlyReachedHouse = slices.ContainsFunc(r.Houses, func(h status.House) bool {
		return h.Connection.Kind == status.ConnRelayed || h.Connection.Kind == status.ConnOffline
	})
	return s
}

// eventLogBody is the template data of the event log.
type eventLogBody struct {
	Days      []eventLogDay
	HasOlder  bool // the log may have lines that the page leaves out
	MaxEvents int  // the number of events that the circle keeps; zero unless the page shows all
}

// loadEventLog returns the most recent lines of the event log for the current user, or all lines if
// the query has the parameter "all". With show=conflicts, it returns only the user's recent conflicts.
func (q *request) loadEventLog(r status.Report) (body eventLogBody) {
	var days []eventLogDay
	lines, err := q.cfg.StatusReporter.EventLogFor(q.UserSession.Account, q.Translator, circlestate.MaxEvents)
	if q.R.URL.Query().Get("show") == "conflicts" {
		lines, err = q.cfg.StatusReporter.RecentConflicts(q.UserSession.Account, q.Translator)
	}
	if err != nil {
		q.cfg.Logger.Warn("cannot read the event log", "err", err)
	}
	if q.R.URL.Query().Has("all") {
		body.MaxEvents = circlestate.MaxEvents
	} else if len(lines) > maxEventLogLines && !q.R.URL.Query().Has("show") {
		lines, body.HasOlder = lines[:maxEventLogLines], true
	}
	for _, l := range lines {
		if n := len(days); n == 0 || days[n-1].DateLabel != l.DayLabel {
			days = append(days, eventLogDay{DateLabel: l.DayLabel})
		}
		if status.QualifyNoLossClaim(q.Translator, r.Faults, l.DataLossText) != l.DataLossText { // most entries are no problems, so omit the claim
			l.DataLossText = strings.TrimLeft(strings.TrimPrefix(l.DataLossText, q.Translate("lost.nothing")), ". ")
		}
		last := &days[len(days)-1]
		last.Lines = append(last.Lines, l)
	}
	body.Days = days
	return body
}
