package ops

import (
	"context"

	"redhen/appliance/frontend/api"
	"redhen/appliance/public/domain"
)

// Domains manages the circle's public domain name.
type Domains struct {
	Manager api.DomainManager
}

// Operations returns the operations of this family.
func (s Domains) Operations() []Operation {
	return []Operation{
		bind(api.GetDomain, s.status),
		bindAction(api.SetDomain, s.set),
		bindAction(api.RemoveDomain, s.remove),
		bindAction(api.SetServeVisitors, s.setServeVisitors),
		bind(api.TestRouters, s.testRouters),
		bindAction(api.AcceptRelayInvitation, s.acceptRelayInvitation),
		bindAction(api.LeaveRelay, s.leaveRelay),
		bindAction(api.RemoveFormerName, s.removeFormerName),
		bindAction(api.SetCTSearch, s.setCTSearch),
	}
}

func (s Domains) status(context.Context, api.Caller, api.None) (api.DomainStatus, error) {
	return s.Manager.PublicName()
}

func (s Domains) set(ctx context.Context, _ api.Caller, in domain.Settings) error {
	return s.Manager.SetPublicName(ctx, in)
}

func (s Domains) remove(ctx context.Context, _ api.Caller, _ api.None) error {
	return s.Manager.RemovePublicName(ctx)
}

func (s Domains) setServeVisitors(_ context.Context, _ api.Caller, in api.ToggleRequest) error {
	return s.Manager.SetServeVisitors(in.On)
}

func (s Domains) testRouters(ctx context.Context, _ api.Caller, _ api.None) (domain.Reachability, error) {
	return s.Manager.TestRouters(ctx)
}

func (s Domains) acceptRelayInvitation(ctx context.Context, _ api.Caller, in api.RelayInvitationRequest) error {
	return s.Manager.AcceptRelayInvitation(ctx, in)
}

func (s Domains) leaveRelay(ctx context.Context, _ api.Caller, in api.NameRequest) error {
	return s.Manager.LeaveRelay(ctx, in.Name)
}

func (s Domains) removeFormerName(ctx context.Context, _ api.Caller, in api.NameRequest) error {
	return s.Manager.RemoveFormerName(ctx, in.Name)
}

func (s Domains) setCTSearch(ctx context.Context, _ api.Caller, in api.CTSearchRequest) error {
	return s.Manager.SetCTSearch(ctx, in.CTSearch)
}
