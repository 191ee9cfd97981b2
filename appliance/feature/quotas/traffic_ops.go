package quotas

import (
	"context"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/public/trafficcap"
)

// TrafficCaps manages the monthly cap on this box's internet traffic.
type TrafficCaps struct {
	Tracker *trafficcap.Tracker
}

// Operations returns the operations of this family.
func (s TrafficCaps) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(GetTraffic, s.get),
		ops.Bind(SetTrafficCap, s.setCap),
	}
}

func (s TrafficCaps) get(_ context.Context, by api.Caller, _ api.None) (Traffic, error) {
	u := s.Tracker.Usage()
	return Traffic{
		UsedBytes: u.UsedBytes, CapBytes: u.MonthlyBytes, Since: u.Since, ResetsAt: u.ResetsAt,
		HeldBack: [...]string{"", "extra-copies", "all-copies"}[u.Hold], Message: u.Describe(by.Translator),
	}, nil
}

func (s TrafficCaps) setCap(ctx context.Context, by api.Caller, in SetTrafficCapRequest) (Traffic, error) {
	if err := s.Tracker.SetCap(ctx, by.Account, in.CapBytes, in.ResetDay); err != nil {
		return Traffic{}, err
	}
	return s.get(ctx, by, api.None{})
}
