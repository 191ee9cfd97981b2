package web

import "redhen/appliance/frontend/api/ops"

// newOperations returns the operations that the pages call, on top of the test's fakes.
func (te *testEnv) newOperations(c testConfig) *ops.Registry {
	r := ops.NewRegistry(ops.Config{Circle: te.Circle})

	r.Add(ops.Accounts{Circle: te.Circle}.Operations()...)

	r.Add(ops.Quotas{Circle: te.Circle, Status: te.monitor}.Operations()...)

	r.Add(ops.Drills{Runner: te.maintenance}.Operations()...)

	r.Add(ops.Takeovers{Circle: te.Circle, Status: te.monitor, RejoinManager: te.maintenance}.Operations()...)

	r.Add(ops.System{Log: c.SystemLog, Power: c.Power}.Operations()...)

	return r
}
