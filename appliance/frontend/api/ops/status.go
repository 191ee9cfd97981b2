package ops

import (
	"context"
	"net/http"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/metrics"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Status reports on the circle, and renames this box.
type Status struct {
	Circle *circle.Circle
	Source StatusSource
}

// Operations returns the operations of this family.
func (s Status) Operations() []Operation {
	return []Operation{
		Bind(boxapi.GetStatus, s.report),
		Bind(boxapi.ListEvents, s.listEvents),
		BindRaw(boxapi.GetMetrics, s.metrics()),
		BindAction(boxapi.Rename, s.rename),
	}
}

// StatusSource reports the status and the event log of the circle. monitor.Monitor implements it.
type StatusSource interface {
	status.Reporter
	FreshReport(ctx context.Context) (status.Report, error)
	EventLogFor(reader ident.AccountID, in *i18n.Translator, limit int) ([]eventlog.Line, error)
}

func (s Status) report(ctx context.Context, by api.Caller, _ api.None) (status.Report, error) {
	if by.IsBoxKeeper {
		return s.Source.FreshReport(ctx)
	}
	if s.Circle.IsBoxExcluded() { // such a box shows no circle page
		return status.Report{}, circle.ErrExcluded
	}
	user, err := AccountByID(s.Circle, by.Account)
	if err != nil {
		return status.Report{}, err
	}
	r, err := s.Source.FreshReport(ctx)
	return r.VisibleTo(by.Translator, user.LoginName, IsActiveKeeper(s.Circle, by.Account)), err
}

func (s Status) listEvents(_ context.Context, by api.Caller, in boxapi.EventsRequest) ([]eventlog.Line, error) {
	if !by.IsBoxKeeper && s.Circle.IsBoxExcluded() { // such a box shows no event log page
		return nil, circle.ErrExcluded
	}
	if in.Limit < 1 || in.Limit > circlestate.MaxEvents {
		in.Limit = 100
	}
	if by.IsAtMachine() || by.Credential == api.ByAppPassword {
		by.Account = "" // monitoring gets no private events
	}
	lines, err := s.Source.EventLogFor(by.Account, by.Translator, in.Limit)
	return append([]eventlog.Line{}, lines...), err
}

func (s Status) metrics() func(context.Context, api.Caller, api.None) (http.Handler, error) {
	handler := metrics.Handler(s.Source)
	return func(context.Context, api.Caller, api.None) (http.Handler, error) { return handler, nil }
}

func (s Status) rename(ctx context.Context, by api.Caller, in boxapi.RenameRequest) error {
	return s.Circle.RenameBoxAndHouse(ctx, by.Account, in.HouseName, in.BoxName)
}
