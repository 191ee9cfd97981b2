package web

import (
	"redhen/appliance/feature/gifts"
	"redhen/appliance/feature/losthouse"
	"redhen/appliance/feature/maintenance"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
)

// newOperations returns the operations that the pages call, on top of the test's fakes.
func (te *testEnv) newOperations(c testConfig) *ops.Registry {
	r := ops.NewRegistry(ops.Config{Circle: te.Circle})

	r.Add(ops.Accounts{Circle: te.Circle}.Operations()...)

	r.Add(ops.Quotas{Circle: te.Circle, Status: te.monitor}.Operations()...)

	r.Add(ops.Status{Circle: te.Circle, Source: te.monitor}.Operations()...)
	r.Add(maintenance.Addresses{Circle: te.Circle}.Operations()...)
	r.Add(maintenance.Directories{Store: te.maintenance}.Operations()...)
	r.Add(maintenance.Maintenance{Circle: te.Circle, Node: te.maintenance, Status: te.monitor}.Operations()...)
	r.Add(ops.Updates{Circle: te.Circle, Installer: te.maintenance, Logger: c.Logger}.Operations()...)
	r.Add(maintenance.DataDisks{Manager: &te.maintenance.disks, Logger: c.Logger}.Operations()...)
	r.Add(losthouse.Removals{Circle: te.Circle, Status: te.monitor}.Operations()...)
	r.Add(maintenance.Retirement{Circle: te.Circle, Retirer: te}.Operations()...)
	r.Add(ops.Domains{Circle: te.Circle, Manager: te.publicDomain}.Operations()...)

	r.Add(maintenance.Drills{Runner: te.maintenance}.Operations()...)

	anyVersion := func(*i18n.Translator) string { return "" }
	r.Add(ops.Pairing{Circle: te.Circle, Inviter: te.inviter, RejoinManager: te.maintenance, Diagnoser: silentDiagnoser{}, RequiredVersionHint: anyVersion}.Operations()...)
	r.Add((&gifts.Gifts{Circle: te.Circle, RequiredVersionHint: anyVersion}).Operations()...)
	r.Add(losthouse.Takeovers{Circle: te.Circle, Status: te.monitor, RejoinManager: te.maintenance}.Operations()...)

	r.Add(ops.System{Power: c.Power}.Operations()...)

	return r
}
