package ops

import (
	"context"
	"errors"

	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/feature/service"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/servicehost"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Services manages the external programs that use the circle.
type Services struct {
	Circle  *circle.Circle
	Console service.Console
	Move    func(context.Context, ident.ShardID) error
	Audit   *audit.Log
}

// Operations returns the operations of this family.
func (s Services) Operations() []Operation {
	return []Operation{
		bind(api.ListServices, s.list),
		bind(api.CreateService, s.create),
		bind(api.UpdateService, s.update),
		bind(api.MoveService, s.move),
		bindAction(api.RemoveService, s.remove),
		bindAction(api.RestoreService, s.restore),
		bind(api.ResetClientSecret, s.resetClientSecret),
		bind(api.AddRunnerToken, s.addRunnerToken),
		bindAction(api.RevokeRunnerToken, s.revokeRunnerToken),
	}
}

// manager returns the user who acts.
func (s Services) manager(login string) (ident.AccountID, error) {
	if login == "" {
		return "", i18n.Refusal(api.CodeBadRequest, "services.error.no-manager")
	}
	return s.optionalAccountID(login)
}

// optionalAccountID returns the account with the given login name, or "" for an empty name.
func (s Services) optionalAccountID(login string) (ident.AccountID, error) {
	if login == "" {
		return "", nil
	}
	acc, err := s.Circle.Account(login)
	return acc.ID, err
}

func (s Services) list(ctx context.Context, _ api.Caller, in api.UserRequest) ([]service.Overview, error) {
	user, err := s.optionalAccountID(in.As)
	if err != nil {
		return nil, err
	}
	return s.Console.Overviews(ctx, user)
}

func (s Services) create(ctx context.Context, _ api.Caller, in api.CreateServiceRequest) (service.Overview, error) {
	user, err := s.manager(in.As)
	if err != nil {
		return service.Overview{}, err
	}
	created, err := s.Console.Create(ctx, user, in.Service, service.Change(in.ServiceSettings))
	if err != nil {
		return service.Overview{}, err
	}
	return s.Console.Overview(ctx, created)
}

func (s Services) update(ctx context.Context, by api.Caller, in api.UpdateServiceRequest) (service.Overview, error) {
	user, err := s.manager(in.As)
	if err != nil {
		return service.Overview{}, err
	}
	err = s.updateService(ctx, user, in.Service, in)
	auditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessChanged, in.Service)
	if err != nil {
		return service.Overview{}, err
	}
	updated, err := s.Console.ByName(in.Service)
	if err != nil {
		return service.Overview{}, err
	}
	return s.Console.Overview(ctx, updated)
}

// updateService makes the one change that a request asks for. Each change is a separate command to
// the circle, so several of them could not succeed or fail together.
func (s Services) updateService(ctx context.Context, user ident.AccountID, name string, in api.UpdateServiceRequest) error {
	changes := 0
	for _, isSet := range []bool{in.Audience != "" || in.RedirectURIs != nil, in.AddDomain != "", in.RemoveDomain != "", in.AddManager != "", in.RemoveManager != ""} {
		if isSet {
			changes++
		}
	}
	manager, err := s.optionalAccountID(in.AddManager + in.RemoveManager)
	switch {
	case changes != 1:
		return i18n.Refusal(api.CodeBadRequest, "services.error.one-change")
	case err != nil:
		return err
	case in.AddDomain != "":
		return s.Console.AddDomain(ctx, user, name, in.AddDomain)
	case in.RemoveDomain != "":
		return s.Console.RemoveDomain(ctx, user, name, in.RemoveDomain)
	case in.AddManager != "":
		return s.Console.AddManager(ctx, user, name, manager)
	case in.RemoveManager != "":
		return s.Console.RemoveManager(ctx, user, name, manager)
	}
	return s.Console.Update(ctx, user, name, service.Change(in.ServiceSettings))
}

func (s Services) addRunnerToken(ctx context.Context, by api.Caller, in api.RunnerTokenRequest) (api.RunnerToken, error) {
	user, err := s.manager(in.As)
	if err != nil {
		return api.RunnerToken{}, err
	}
	runner, token, err := s.Console.AddRunner(ctx, user, in.Service, in.Label)
	auditFor(s.Audit, by, user).RecordCommand(err, user, audit.RunnerToken, in.Service, runner.ID)
	return api.RunnerToken{ID: runner.ID, Token: token}, err
}

func (s Services) move(ctx context.Context, _ api.Caller, in api.ServiceRequest) (service.Overview, error) {
	user, err := s.manager(in.As)
	if err != nil {
		return service.Overview{}, err
	}
	found, err := s.Console.Lookup(user, in.Service)
	if err != nil {
		return service.Overview{}, err
	}
	switch err := s.Move(ctx, found.ID); {
	case errors.Is(err, servicehost.ErrNotRunning):
		return service.Overview{}, i18n.Refusal("service-not-running", "services.error.not-running")
	case errors.Is(err, servicehost.ErrNoStandby):
		return service.Overview{}, i18n.Refusal("no-standby", "services.error.no-standby")
	case err != nil:
		return service.Overview{}, i18n.Refusal("service-not-moved", "services.error.not-moved")
	}
	return s.Console.Overview(ctx, found)
}

func (s Services) remove(ctx context.Context, _ api.Caller, in api.ServiceRequest) error {
	user, err := s.manager(in.As)
	if err != nil {
		return err
	}
	return s.Console.Remove(ctx, user, in.Service)
}

func (s Services) restore(ctx context.Context, _ api.Caller, in api.ServiceRequest) error {
	user, err := s.manager(in.As)
	if err != nil {
		return err
	}
	return s.Console.Restore(ctx, user, in.Service)
}

func (s Services) resetClientSecret(ctx context.Context, by api.Caller, in api.ServiceRequest) (api.ServiceClient, error) {
	user, err := s.manager(in.As)
	if err != nil {
		return api.ServiceClient{}, err
	}
	secret, err := s.Console.ResetClientSecret(ctx, user, in.Service)
	auditFor(s.Audit, by, user).RecordCommand(err, user, audit.ClientSecret, in.Service)
	return api.ServiceClient{Issuer: s.Console.Issuer(), ClientID: in.Service, ClientSecret: secret}, err
}

func (s Services) revokeRunnerToken(ctx context.Context, _ api.Caller, in api.RevokeRunnerTokenRequest) error {
	user, err := s.manager(in.As)
	if err != nil {
		return err
	}
	return s.Console.RevokeRunner(ctx, user, in.Service, in.ID)
}
