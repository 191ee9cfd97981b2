package ops

import (
	"context"
	"errors"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/health/systemlog"
	"redhen/appliance/i18n"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/power"
)

// System holds the operations that need neither a circle nor storage. A box that cannot start
// has them too.
type System struct {
	BoxInfo     func() api.BoxInfo
	Log         *systemlog.Recorder
	Power       *power.Controller                   // nil disables restart and shutdown
	Status      func(context.Context) status.Report // returns the zero report if the status is unknown
	Reset       func() error
	Unlock      func(ctx context.Context, secret string) error
	KeeperNames func() []string // whose passwords unlock the box
}

// Operations returns the operations of this family.
func (s System) Operations() []Operation {
	return []Operation{
		bind(api.GetBox, s.describe),
		bindRaw(api.GetOpenAPI, getOpenAPI),
		bindAction(api.ResetBox, s.reset),
		bindAction(api.Unlock, s.unlock),
		bind(api.GetSystemLog, s.log),
		bind(api.PreviewRestart, s.preview(power.Restart)),
		bindAction(api.Restart, s.request(power.Restart)),
		bind(api.PreviewShutdown, s.preview(power.ShutDown)),
		bindAction(api.ShutDown, s.request(power.ShutDown)),
	}
}

func (s System) describe(_ context.Context, by api.Caller, _ api.None) (api.BoxInfo, error) {
	info := s.BoxInfo()
	if by.Credential == api.ByAppPassword {
		info.ClaimCode = "" // the claim code can reset the keeper's password
	}
	return info, nil
}

func (s System) reset(context.Context, api.Caller, api.None) error {
	if s.BoxInfo().DegradedReason.IsZero() {
		return i18n.Refusal("not-stuck", "stuck.command.not")
	}
	return s.Reset()
}

func (s System) unlock(ctx context.Context, _ api.Caller, in api.UnlockRequest) error {
	if s.BoxInfo().DegradedReason.IsZero() {
		return i18n.Refusal("not-locked", "ops.not-locked")
	}
	err := s.Unlock(ctx, in.Secret)
	if errors.Is(err, disklock.ErrWrongSecret) {
		return disklock.WithPasswordHint(err, s.KeeperNames())
	}
	return err
}

func (s System) log(context.Context, api.Caller, api.None) (systemlog.Snapshot, error) {
	return s.Log.Snapshot(), nil
}

func (s System) preview(action power.Action) func(context.Context, api.Caller, api.None) (api.PowerPreview, error) {
	return func(ctx context.Context, by api.Caller, _ api.None) (api.PowerPreview, error) {
		if err := s.Power.Check(action); err != nil {
			return api.PowerPreview{}, err
		}
		return api.PowerPreview{Description: s.Power.Describe(by.Translator, action), OutageText: power.DescribeOutage(by.Translator, s.Status(ctx))}, nil
	}
}

func (s System) request(action power.Action) func(context.Context, api.Caller, api.None) error {
	return func(context.Context, api.Caller, api.None) error { return s.Power.Request(action) }
}
