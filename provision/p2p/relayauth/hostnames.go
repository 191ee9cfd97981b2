package relayauth

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/localname"
)

const (
	// MaxHostnamesPerBox is the maximum number of hostnames that one box may register at a relay
	// server. A box registers the hostname of its circle, one for each house, and those of the
	// websites that the circle hosts.
	MaxHostnamesPerBox      = 128
	hostnameRegistrationTTL = time.Hour // a box must register its hostnames again within this time
)

// ErrInvalidHostnames indicates that a box registered invalid hostnames or too many of them.
var ErrInvalidHostnames = errors.New("invalid public host names")

// hostnameOwner records which circle registered a hostname first, and when the registration of each
// of its boxes expires.
type hostnameOwner struct {
	circleID    ident.CircleID
	expiryByBox map[ident.BoxID]time.Time
}

// RegisterHostnames records the hostnames for which the relay should forward web visitors to box,
// replacing the box's earlier registration. Names of other circles are skipped. Unless
// [Registry.ClaimHostnames] is set, a hostname belongs to the circle that registered it first, for
// as long as one of that circle's boxes keeps it registered.
func (r *Registry) RegisterHostnames(box ident.BoxID, names []string, now time.Time) error {
	if len(names) > MaxHostnamesPerBox || slices.ContainsFunc(names, func(n string) bool { return !IsValidHostname(n) }) {
		return ErrInvalidHostnames
	}
	circle, ok := r.CircleOf(box)
	if !ok {
		return ErrNotAllowed
	}
	if r.ClaimHostnames != nil {
		var err error
		if names, err = r.ClaimHostnames(circle, box, names); err != nil {
			return err
		}
	}
	return r.replaceRegistration(circle, box, names, now)
}

func (r *Registry) replaceRegistration(circle ident.CircleID, box ident.BoxID, names []string, now time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tenants[circle] == nil { // the circle was removed in the meantime
		return ErrNotAllowed
	}
	for name, c := range r.hostnameOwners {
		delete(c.expiryByBox, box)
		maps.DeleteFunc(c.expiryByBox, func(_ ident.BoxID, until time.Time) bool { return now.After(until) })
		if len(c.expiryByBox) == 0 {
			delete(r.hostnameOwners, name)
		}
	}
	for _, name := range names {
		c := r.hostnameOwners[name]
		if c == nil || c.circleID != circle && r.ClaimHostnames != nil {
			c = &hostnameOwner{circle, map[ident.BoxID]time.Time{}}
			r.hostnameOwners[name] = c
		}
		if c.circleID == circle {
			c.expiryByBox[box] = now.Add(hostnameRegistrationTTL)
		}
	}
	return nil
}

// BoxesForHostname returns the boxes that serve a hostname, or nothing if it is not registered. If
// the hostname is that of one house, house holds the boxes of that house. others holds the circle's
// remaining boxes that serve the hostname.
func (r *Registry) BoxesForHostname(name string, now time.Time) (house, others []ident.BoxID) {
	if r == nil {
		return nil, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.hostnameOwners[name]
	if c == nil {
		return nil, nil
	}
	houseBoxes := r.houseBoxesForHostname(c.circleID, name)
	for _, box := range slices.Sorted(maps.Keys(c.expiryByBox)) {
		switch {
		case !r.isRegistrationActive(c, box, now):
		case slices.Contains(houseBoxes, box):
			house = append(house, box)
		default:
			others = append(others, box)
		}
	}
	return house, others
}

// houseBoxesForHostname returns the boxes of the house that a hostname refers to. It returns nil
// unless the hostname has the form HOUSE.PARENT, where HOUSE is the DNS label of a house and PARENT
// is a hostname that the circle has registered. The caller must hold r.mu.
func (r *Registry) houseBoxesForHostname(circle ident.CircleID, name string) []ident.BoxID {
	label, parent, _ := strings.Cut(name, ".")
	if owner := r.hostnameOwners[parent]; owner == nil || owner.circleID != circle {
		return nil
	}
	labels := localname.LabelsFor(r.tenants[circle].roster)
	if boxes := labels.BoxesForHouseLabel(label); len(boxes) > 0 {
		return boxes
	}
	return labels.BoxesForHouseLabel(strings.TrimSuffix(label, localname.HouseLabelConflictSuffix))
}

// IsCircleHostname reports whether a hostname names a circle or one of its houses, rather than a
// website that the circle hosts.
func (r *Registry) IsCircleHostname(name string) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for other, c := range r.hostnameOwners {
		if _, parent, _ := strings.Cut(other, "."); (other == name || parent == name) && len(r.houseBoxesForHostname(c.circleID, other)) > 0 {
			return true
		}
	}
	return false
}

// BoxesServingVisitors returns the boxes that serve at least one hostname, grouped by circle.
func (r *Registry) BoxesServingVisitors(now time.Time) (circles [][]ident.BoxID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[ident.CircleID][]ident.BoxID{}
	for _, name := range slices.Sorted(maps.Keys(r.hostnameOwners)) {
		c := r.hostnameOwners[name]
		for _, box := range slices.Sorted(maps.Keys(c.expiryByBox)) {
			if r.isRegistrationActive(c, box, now) && !slices.Contains(all[c.circleID], box) {
				all[c.circleID] = append(all[c.circleID], box)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		circles = append(circles, all[id])
	}
	return circles
}

// isRegistrationActive reports whether box's registration of the hostname that c describes has not
// expired, and the box is still a member of its circle. The caller must hold r.mu.
func (r *Registry) isRegistrationActive(c *hostnameOwner, box ident.BoxID, now time.Time) bool {
	return now.Before(c.expiryByBox[box]) && r.tenants[c.circleID].roster.IsActive(box)
}

// IsValidHostname reports whether s is a lower-case hostname with at least two labels (RFC 1123
// §2.1).
func IsValidHostname(s string) bool {
	labels := strings.Split(s, ".")
	return len(s) <= 253 && len(labels) > 1 && !slices.ContainsFunc(labels, func(l string) bool {
		return l == "" || len(l) > 63 || l[0] == '-' || l[len(l)-1] == '-' ||
			strings.Trim(l, "abcdefghijklmnopqrstuvwxyz0123456789-_") != ""
	})
}
