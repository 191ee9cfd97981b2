package appliance

import (
	"slices"

	"redhen/appliance/circle/circlemerge"
	"redhen/provision/ident"
	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/localname"
	"redhen/raftnode/fsm/circlestate"
)

func (a *Appliance) openMarriage() error {
	a.marriage = circlemerge.New(circlemerge.Config{
		Key: a.key, Node: a.node, Host: a.host, Circle: a.circle, Home: a.home, Vault: a.public.vault, Logger: a.log,
		Rents: func() bool { return len(a.cfg.Relays)+len(a.Rented()) > 0 },
		Public: func() string {
			names := a.public.domain.Names()
			return append(names, "")[0]
		},
	})
	return nil
}

// Marriage is the box's part when two circles become one.
func (a *Appliance) Marriage() *circlemerge.Registry { return a.marriage }

// ownLabels lead to this box on the local network. Where its names were taken in the circle to which it came, those
// of before still do, since browsers and apps have them saved; unless the box that has them stands on this network, too.
func (a *Appliance) ownLabels() []string {
	all := localname.Of(a.roster())
	labels := slices.Clone(all.Box(a.id))
	if a.node == nil {
		return labels
	}
	var before []string
	_ = a.node.Directory(func(v circlestate.View) error { // without a circle it had none
		for _, m := range v.Marriages() {
			if i := slices.IndexFunc(m.Called, func(f circlestate.Foreseen) bool { return f.Box == a.id }); i >= 0 {
				before = append(before, localname.Label(m.Called[i].House), localname.Label(m.Called[i].Name))
			}
		}
		return nil
	})
	for _, label := range before {
		has := func(box ident.BoxID) bool { return slices.Contains(all.Box(box), label) }
		if label != "" && !slices.Contains(labels, label) && !slices.ContainsFunc(near(a.host.Links(), lan.Here()), has) {
			labels = append(labels, label)
		}
	}
	return labels
}

// byNameFor is byName for somebody whose programs may know their own files by a login name of before.
func byNameFor(who ident.AccountID, name string) finder {
	return func(v circlestate.View) (circlestate.Space, bool) {
		sp, ok := v.SpaceByName(name)
		if sp.May(who) == circlestate.Nothing && v.WasCalled(who, name) {
			acc, _ := v.Account(who)
			return v.Space(acc.Space)
		}
		return sp, ok
	}
}
