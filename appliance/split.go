package appliance

import (
	"time"

	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/health/facts"
	"redhen/provision/roster"
)

func (a *Appliance) newSplitManager() *circlesplit.Manager {
	return circlesplit.New(circlesplit.Config{
		Key: a.boxIdentity.Key, RaftNode: a.raftNode, Host: a.p2pHost, CircleLookup: a.circle, StatusReporter: a.statusMonitor, SupportedFormatLevel: a.releaseManager.GuaranteedFormatLevel, Now: a.raftNode.AgreedTime, Logger: a.log,
	})
}

// SplitManager returns the component that handles circle splits on this box.
func (a *Appliance) SplitManager() *circlesplit.Manager { return a.splitManager }

// exclusionStatus tells the status monitor whether this box has split from the circle or was
// reported stolen. It returns nil otherwise.
func (a *Appliance) exclusionStatus() *facts.Departure {
	self, _ := a.circle.LatestRoster().Box(a.boxIdentity.ID)
	if !self.Status.IsLockedOut() {
		return nil
	}
	return &facts.Departure{Since: time.UnixMilli(self.Until), DeclaredStolen: self.Status == roster.StatusStolen}
}
