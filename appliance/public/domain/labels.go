package domain

import (
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/p2p/localname"
	"redhen/provision/roster"
)

// labels returns those of each house below the circle's name, its own first. A name that a site has, or ever had,
// is never one of the pages: browsers keep what a site has left under it. The house has "-house" behind it then.
func (d *Domain) labels(r *roster.State) map[ident.HouseID][]string {
	all, of := localname.Of(r), map[ident.HouseID][]string{}
	var given []string
	for _, h := range r.Houses() {
		for _, label := range all.House(h.ID) {
			for yields := d.cfg.Site(label); yields; {
				label += localname.Yielded
				yields = d.cfg.Site(label) || all.In(label) != nil || slices.Contains(given, label)
			}
			of[h.ID], given = append(of[h.ID], label), append(given, label)
		}
	}
	return of
}

// Wild reports whether all names below the circle's lead to it, and have its certificate.
func (d *Domain) Wild() bool {
	s, ok, err := d.Settings()
	return err == nil && ok && d.wild(s)
}

func (d *Domain) wild(s Settings) bool { return s.Provider != ByHand && d.cfg.Sites() }

// Below returns the label of a name right below the circle's that is no house's, while it is Wild. A site may have it.
func (d *Domain) Below(host string) (label string, ok bool) {
	s, set, err := d.Settings()
	label, ok = strings.CutSuffix(host, "."+s.Domain)
	if err != nil || !set || !ok || label == "" || strings.Contains(label, ".") || !d.wild(s) {
		return "", false
	}
	_, house := d.BoxesFor(host)
	return label, !house
}
