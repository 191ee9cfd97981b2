// Package handovers serves the pages that transfer a box to another keeper. They list who keeps
// which box, and let a keeper hand over a box or a user inherit one. They also let a keeper get a
// new signing key after a password reset (a rekey).
package handovers

import (
	"path/filepath"

	"redhen/appliance/core"
	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/screen"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// Module is the feature.
type Module struct {
	core.Feature
	Manager *handover.Manager // nil if the box has lost its key
}

// New returns the feature. It adds nothing to a box without its key, which cannot sign anything or
// reach its peers.
func New(c *core.Core) *Module {
	m := &Module{Feature: core.Feature{Name: "handovers"}}
	if c.IsKeyless {
		return m
	}
	m.Manager = handover.New(handover.Config{
		BoxKey:           c.Key,
		StateFile:        filepath.Join(c.DataDir, statedir.InheritanceWaitFile),
		RaftNode:         c.Node,
		Circle:           c.Circle,
		Authenticator:    c.Authenticator,
		Now:              c.Node.AgreedTime,
		InheritanceDelay: c.Config.InheritanceDelay,
		Logger:           c.Log,
	})
	codes := page.NewClaimPolicy("", 0, nil).WithAltCode(m.Manager.CheckPresenceCode)
	m.Operations = Handovers{Circle: c.Circle, Manager: m.Manager}.Operations()
	m.Pages = core.PagesOf(&Pages{HandoverManager: m.Manager, CodeChecker: codes, IsPresenceCodeShownInTerminal: c.Release.Updater == nil})
	m.Workers = []core.Worker{{Name: "handover", Run: m.Manager.Run, Stop: core.StopAfterRequests}}
	m.OnUserActivity = m.Manager.RecordSignOfLife // cancels any request to inherit the user's box
	m.OnScreen = func(s *screen.State) { m.showPresenceCode(s, c.OwnRosterEntry().KeeperID) }
	return m
}

// showPresenceCode puts the code for a new signing key on the screen, if a keeper has asked for one.
func (m *Module) showPresenceCode(s *screen.State, keeperID ident.AccountID) {
	s.KeyRecoveryCode = m.Manager.PresenceCode()
	if s.KeyRecoveryCode == "" {
		return
	}
	state, _ := m.Manager.State() // on error the screen shows the code without the keeper's name
	keeper, _ := state.FindKeeper(keeperID)
	s.KeeperName = keeper.Name
}
