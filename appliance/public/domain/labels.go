package domain

import (
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/p2p/localname"
	"redhen/provision/roster"
)

// houseLabels returns those of each house below the circle's name, its own first. A name that a site has, or ever had,
// is never one of the pages: browsers keep what a site has left under it. The house has "-house" behind it then.
func (d *Manager) houseLabels(r *roster.State) map[ident.HouseID][]string {
	all, byHouse := localname.LabelsFor(r), map[ident.HouseID][]string{}
	var assigned []string
	for _, h := range r.Houses() {
		for _, label := range all.HouseLabels(h.ID) {
			for conflicts := d.cfg.IsSiteName(label); conflicts; {
				label += localname.HouseConflictSuffix
				conflicts = d.cfg.IsSiteName(label) || all.BoxesInHouse(label) != nil || slices.Contains(assigned, label)
			}
			byHouse[h.ID], assigned = append(byHouse[h.ID], label), append(assigned, label)
		}
	}
	return byHouse
}

// HasWildcard reports whether all names below the circle's lead to it, and have its certificate.
func (d *Manager) HasWildcard() bool {
	s, ok, err := d.Settings()
	return err == nil && ok && d.usesWildcard(s)
}

func (d *Manager) usesWildcard(s Settings) bool {
	return s.Provider != ProviderManual && d.cfg.SitesEnabled()
}

// SiteLabel returns the label of a name right below the circle's that is no house's, while it is Wild. A site may have it.
func (d *Manager) SiteLabel(host string) (label string, ok bool) {
	s, set, err := d.Settings()
	label, ok = strings.CutSuffix(host, "."+s.Domain)
	if err != nil || !set || !ok || label == "" || strings.Contains(label, ".") || !d.usesWildcard(s) {
		return "", false
	}
	_, house := d.BoxesForHost(host)
	return label, !house
}
