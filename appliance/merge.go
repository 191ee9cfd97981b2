package appliance

import (
	"redhen/appliance/circle/circlemerge"
)

func (a *Appliance) openMergeCoordinator() {
	a.mergeCoordinator = circlemerge.New(circlemerge.Config{
		BoxKey: a.boxIdentity.Key, RaftNode: a.raftNode, Host: a.p2pHost, Circle: a.circle, RejoinManager: a.rejoinManager, Vault: a.gateway.Vault, Logger: a.log,
		HasRentedRelay: func() bool { return len(a.allRentedRelays()) > 0 },
		PublicName: func() string {
			names := a.gateway.DomainManager.HostNames()
			return append(names, "")[0]
		},
	})
}

// MergeCoordinator returns the component that handles circle merges on this box.
func (a *Appliance) MergeCoordinator() *circlemerge.Coordinator { return a.mergeCoordinator }
