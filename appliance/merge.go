package appliance

import (
	"redhen/appliance/circle/circlemerge"
)

func (a *Appliance) openMergeCoordinator() {
	a.mergeCoordinator = circlemerge.New(circlemerge.Config{
		Key: a.self.Key, Node: a.node, Host: a.host, Circle: a.circle, Rejoin: a.rejoiner, Vault: a.gateway.Vault, Logger: a.log,
		HasRentedRelay: func() bool { return len(a.cfg.RentedRelays)+len(a.RentedRelays()) > 0 },
		PublicName: func() string {
			names := a.gateway.Domain.HostNames()
			return append(names, "")[0]
		},
	})
}

// MergeCoordinator returns the component that handles circle merges on this box.
func (a *Appliance) MergeCoordinator() *circlemerge.Coordinator { return a.mergeCoordinator }
