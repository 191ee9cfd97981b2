package web

import (
	"cmp"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/provision/p2p/localname"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// door is an address at which the circle answers, and where it works.
type door struct{ Where, URL string }

// doors lists the addresses for a path: that which works from everywhere, if there is one; that
// of this house; and the one by which the box of any house answers on its own network.
func (q *request) doors(path string) (list []door) {
	if world := q.world(); world != "" {
		list = append(list, door{q.Say("door.world"), world + path})
	}
	here := q.ThisBox().House
	if near := q.near(); near != "" {
		list = append(list, door{q.Say("door.house", "house", here), near + path})
	}
	if others := q.otherHouses(); len(others) > 0 {
		key := "door.house.any"
		if len(others) == 1 {
			key = "door.house"
		}
		list = append(list, door{q.Say(key, "house", others[0], "houses", q.Words.List(others)), "http://" + page.CommonName + path})
	}
	return list
}

// otherHouses are the names of all houses but this one.
func (q *request) otherHouses() (names []string) {
	here := q.ThisBox().House
	for _, h := range q.cfg.Circle.Roster().Houses() {
		if h.Name != here {
			names = append(names, h.Name)
		}
	}
	slices.SortFunc(names, collation.Compare)
	return names
}

// world is the start of addresses that work from everywhere, empty while none does. It is the
// name of this house, below that of the circle: so whoever comes by it comes to this box first,
// which made what they open, and to others when it is away.
func (q *request) world() string {
	n := q.working()
	if n.Domain == "" {
		return ""
	}
	r := q.cfg.Circle.Roster()
	self, _ := r.Box(q.cfg.Box)
	for _, label := range localname.Of(r).House(self.House) {
		for _, own := range []string{label + "." + n.Domain, label + localname.Yielded + "." + n.Domain} {
			if slices.Contains(n.Names, own) {
				return "https://" + own
			}
		}
	}
	return "https://" + n.Domain
}

// working is the public name of the circle; zero while there is none, or as good as none.
func (s *Server) working() api.Name {
	if s.cfg.Naming == nil {
		return api.Name{}
	}
	n, err := s.cfg.Naming.Name()
	if err != nil || n.Ends.IsZero() || n.Trouble != "" {
		return api.Name{}
	}
	return n
}

func (s *Server) worldName() string { return s.working().Domain }

// near is the start of addresses that others on the network of this house can open: the one
// at which the person is, unless that works for them alone. Empty: none is known.
func (q *request) near() string {
	host := page.HostOf(q.R.Host)
	addr, _ := netip.ParseAddr(host) // a name is no address
	alone := host == "localhost" || addr.IsLoopback()
	if q.R.TLS == nil && !alone {
		return q.Here()
	}
	if label, local := strings.CutSuffix(q.OwnName(), ".local"); local && slices.Contains(localname.Of(q.cfg.Circle.Roster()).Box(q.cfg.Box), label) {
		if alone {
			return q.OwnURL(q.R)
		}
		return "http://" + q.OwnName()
	}
	if alone {
		return q.Here() // nobody answers to names here: a circle for trying out, on one machine
	}
	return ""
}

// openInvitation is an invitation to a person that holds.
type openInvitation struct{ ID, Name, By, Until string }

func (q *request) openInvitations() (list []openInvitation, err error) {
	open, err := q.cfg.Circle.Invitations()
	people := q.people()
	for _, i := range open {
		list = append(list, openInvitation{hashID(i), cmp.Or(i.FullName, i.Name), people[i.By], q.When(timeOf(i.Expires))})
	}
	return list, err
}

// uninvite takes an invitation back.
func (q *request) uninvite() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	if err := q.takeBack(f.Get("which")); err != nil {
		return err
	}
	q.Tell("/circle", page.Note{Text: q.Say("invite.revoked")})
	return nil
}

func hashID(i circlestate.Invite) string { return hex.EncodeToString(i.Hash[:8]) }

// timeOf reads a time that is stored in milliseconds.
func timeOf(ms int64) time.Time { return time.UnixMilli(ms) }
