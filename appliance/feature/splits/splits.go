// Package splits serves the pages that split a circle into two. Keepers sign the split, and each
// user chooses a side. A box that is excluded from its circle offers to download the files, to
// continue as a new circle, or to reset the box.
package splits

import (
	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/maintenance"
	"redhen/appliance/feature/splits/circlesplit"
)

// Module is the feature.
type Module struct {
	core.Feature
	Manager *circlesplit.Manager
}

// New returns the feature. A box that is excluded from its circle offers the maintenance feature's reset page.
func New(c *core.Core, shares *albums.Module, upkeep *maintenance.Module) *Module {
	manager := circlesplit.New(circlesplit.Config{
		BoxKey:               c.Key,
		RaftNode:             c.Node,
		Host:                 c.Host,
		CircleLookup:         c.Circle,
		StatusReporter:       c.Status,
		SupportedFormatLevel: c.Release.GuaranteedFormatLevel,
		Now:                  c.Node.AgreedTime,
		Logger:               c.Log,
	})
	return &Module{Manager: manager, Feature: core.Feature{
		Name:       "splits",
		Operations: Splits{Circle: c.Circle, Manager: manager}.Operations(),
		Pages:      core.PagesOf(&Pages{SplitManager: manager, Albums: shares.Albums, FactoryReset: upkeep.MaintenancePages.FactoryReset}),
		Workers:    []core.Worker{{Name: "circle split", Run: manager.Run}},
	}}
}
