package appliance

import (
	"path/filepath"

	"redhen/appliance/circle/handover"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// HandoverManager returns the component that transfers a box to a new keeper.
func (a *Appliance) HandoverManager() *handover.Manager { return a.handoverManager }

func (a *Appliance) openHandover() {
	if a.boxIdentity.IsKeyless { // a keyless box cannot sign anything or reach its peers
		return
	}
	a.handoverManager = handover.New(handover.Config{
		BoxKey: a.boxIdentity.Key, StateFile: filepath.Join(a.dataPath, statedir.InheritanceWaitFile), RaftNode: a.raftNode, Circle: a.circle, Authenticator: a.authenticator,
		Now: a.raftNode.AgreedTime, InheritanceDelay: a.cfg.InheritanceDelay, Logger: a.log,
	})
}

// recordUserActivity tells the handover manager that a user has authenticated in person. That shows
// that the user is alive, and so cancels any request to inherit their box.
func (a *Appliance) recordUserActivity(id ident.AccountID) {
	if a.handoverManager != nil {
		a.handoverManager.RecordSignOfLife(id)
	}
}
