package appliance

import (
	"time"

	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/health/status"
	"redhen/provision/roster"
)

func (a *Appliance) newPartings() *circlesplit.Partings {
	return circlesplit.New(circlesplit.Config{
		Key: a.key, Node: a.node, Host: a.host, Circle: a.circle, Status: a.watch, Reads: a.reads, Date: a.node.Date, Logger: a.log,
	})
}

// Partings returns the part of this box that handles circle splits.
func (a *Appliance) Partings() *circlesplit.Partings { return a.partings }

// out tells the status whether this box has parted, or was called stolen.
func (a *Appliance) out() *status.Out {
	self, _ := a.circle.Newest().Box(a.id)
	if !self.Status.ShutOut() {
		return nil
	}
	return &status.Out{Since: time.UnixMilli(self.Until), Stolen: self.Status == roster.StatusStolen}
}
