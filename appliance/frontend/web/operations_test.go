package web

import (
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
)

// newOperations returns the operations that the pages call, on top of the test's fakes.
func (te *testEnv) newOperations(c testConfig) *ops.Registry {
	r := ops.NewRegistry(ops.Config{Circle: te.Circle})

	r.Add(ops.Accounts{Circle: te.Circle}.Operations()...)

	r.Add(ops.Quotas{Circle: te.Circle, Status: te.monitor}.Operations()...)

	r.Add(ops.Status{Circle: te.Circle, Source: te.monitor}.Operations()...)
	r.Add(ops.Addresses{Circle: te.Circle}.Operations()...)
	r.Add(ops.Directories{Store: te.maintenance}.Operations()...)
	r.Add(ops.Maintenance{Circle: te.Circle, Node: te.maintenance, Status: te.monitor}.Operations()...)
	r.Add(ops.Updates{Circle: te.Circle, Installer: te.maintenance, Logger: c.Logger}.Operations()...)
	r.Add(ops.DataDisks{Manager: &te.maintenance.disks, Logger: c.Logger}.Operations()...)
	r.Add(ops.Removals{Circle: te.Circle, Status: te.monitor, Retirer: te}.Operations()...)
	r.Add(ops.Domains{Circle: te.Circle, Manager: te.publicDomain}.Operations()...)

	r.Add(ops.Drills{Runner: te.maintenance}.Operations()...)

	anyVersion := func(*i18n.Translator) string { return "" }
	r.Add(ops.Pairing{Circle: te.Circle, Inviter: te.inviter, RejoinManager: te.maintenance, Diagnoser: silentDiagnoser{}, RequiredVersionHint: anyVersion}.Operations()...)
	r.Add(ops.Gifts{Circle: te.Circle, RequiredVersionHint: anyVersion}.Operations()...)
	r.Add(ops.Takeovers{Circle: te.Circle, Status: te.monitor, RejoinManager: te.maintenance}.Operations()...)

	r.Add(ops.System{Power: c.Power}.Operations()...)

	return r
}
