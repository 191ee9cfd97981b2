package appliance

import (
	"slices"

	"redhen/appliance/circle/circlemerge"
	"redhen/provision/ident"
	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/localname"
	"redhen/raftnode/fsm/circlestate"
)

func (a *Appliance) openMergeCoordinator() error {
	a.mergeCoordinator = circlemerge.New(circlemerge.Config{
		Key: a.key, Node: a.node, Host: a.host, Circle: a.circle, Rejoin: a.rejoiner, Vault: a.public.vault, Logger: a.log,
		HasRentedRelay: func() bool { return len(a.cfg.RentedRelays)+len(a.RentedRelays()) > 0 },
		PublicName: func() string {
			names := a.public.domain.HostNames()
			return append(names, "")[0]
		},
	})
	return nil
}

// MergeCoordinator is the box's part when two circles become one.
func (a *Appliance) MergeCoordinator() *circlemerge.Coordinator { return a.mergeCoordinator }

// ownMDNSLabels lead to this box on the local network. Where its names were taken in the circle to which it came, those
// of before still do, since browsers and apps have them saved; unless the box that has them stands on this network, too.
func (a *Appliance) ownMDNSLabels() []string {
	all := localname.LabelsFor(a.currentRoster())
	labels := slices.Clone(all.BoxLabels(a.id))
	if a.node == nil {
		return labels
	}
	var formerLabels []string
	_ = a.node.ViewCircleState(func(v circlestate.View) error { // without a circle it had none
		for _, m := range v.CompletedMerges() {
			if i := slices.IndexFunc(m.OldBoxNames, func(f circlestate.PlannedBox) bool { return f.Box == a.id }); i >= 0 {
				formerLabels = append(formerLabels, localname.DNSLabel(m.OldBoxNames[i].House), localname.DNSLabel(m.OldBoxNames[i].Name))
			}
		}
		return nil
	})
	for _, label := range formerLabels {
		ownsLabel := func(box ident.BoxID) bool { return slices.Contains(all.BoxLabels(box), label) }
		if label != "" && !slices.Contains(labels, label) && !slices.ContainsFunc(lanPeers(a.host.Links(), lan.CurrentInterfaces()), ownsLabel) {
			labels = append(labels, label)
		}
	}
	return labels
}

// spaceByNameForUser is spaceByName for somebody whose programs may know their own files by a login name of before.
func spaceByNameForUser(who ident.AccountID, name string) spaceLookup {
	return func(v circlestate.View) (circlestate.Space, bool) {
		sp, ok := v.SpaceByName(name)
		if sp.PermissionOf(who) == circlestate.PermissionNone && v.HadLoginName(who, name) {
			acc, _ := v.Account(who)
			return v.Space(acc.Space)
		}
		return sp, ok
	}
}
