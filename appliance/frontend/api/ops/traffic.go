package ops

import (
	"context"

	"redhen/appliance/frontend/api"
	"redhen/appliance/public/trafficcap"
)

// Traffic manages the monthly cap on this box's internet traffic.
type Traffic struct {
	Tracker *trafficcap.Tracker
}

// Operations returns the operations of this family.
func (s Traffic) Operations() []Operation {
	return []Operation{
		bind(api.GetTraffic, s.get),
		bind(api.SetTrafficCap, s.setCap),
	}
}

func (s Traffic) get(_ context.Context, by api.Caller, _ api.None) (api.Traffic, error) {
	u := s.Tracker.Usage()
	return api.Traffic{
		UsedBytes: u.UsedBytes, CapBytes: u.MonthlyBytes, Since: u.Since, ResetsAt: u.ResetsAt,
		HeldBack: [...]string{"", "extra-copies", "all-copies"}[u.Hold], Message: u.Describe(by.Translator),
	}, nil
}

func (s Traffic) setCap(ctx context.Context, by api.Caller, in api.SetTrafficCapRequest) (api.Traffic, error) {
	if err := s.Tracker.SetCap(ctx, by.Account, in.CapBytes, in.ResetDay); err != nil {
		return api.Traffic{}, err
	}
	return s.get(ctx, by, api.None{})
}
