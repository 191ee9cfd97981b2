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
		Key: a.key, Node: a.node, Host: a.host, Circle: a.circle, Rejoin: a.rejoiner, Vault: a.publicAccess.vault, Logger: a.log,
		HasRentedRelay: func() bool { return len(a.cfg.RentedRelays)+len(a.RentedRelays()) > 0 },
		PublicName: func() string {
			names := a.publicAccess.domain.HostNames()
			return append(names, "")[0]
		},
	})
	return nil
}

// MergeCoordinator returns the component that handles circle merges on this box.
func (a *Appliance) MergeCoordinator() *circlemerge.Coordinator { return a.mergeCoordinator }

// ownMDNSLabels returns the mDNS labels that resolve to this box. A circle merge renames a box
// whose names are already taken in the other circle. The old labels keep working, because browsers
// and apps have saved them, unless the box that owns them is on the same local network.
func (a *Appliance) ownMDNSLabels() []string {
	all := localname.LabelsFor(a.currentRoster())
	labels := slices.Clone(all.BoxLabels(a.id))
	if a.node == nil {
		return labels
	}
	var formerLabels []string
	_ = a.node.ViewCircleState(func(v circlestate.View) error { // a box without a circle has no former names
		for _, m := range v.CompletedMerges() {
			if i := slices.IndexFunc(m.OldBoxNames, func(f circlestate.JoiningBoxPlan) bool { return f.Box == a.id }); i >= 0 {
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

// spaceByNameForUser is like spaceByName, but also resolves the user's login name from before a
// circle merge to the user's own space. The user's clients may still use that name.
func spaceByNameForUser(who ident.AccountID, name string) spaceLookup {
	return func(v circlestate.View) (circlestate.Space, bool) {
		sp, ok := v.SpaceByName(name)
		if sp.PermissionOf(who) == circlestate.PermissionNone && v.HadLoginName(who, name) {
			acc, _ := v.Account(who)
			return v.Space(acc.PersonalSpace)
		}
		return sp, ok
	}
}
