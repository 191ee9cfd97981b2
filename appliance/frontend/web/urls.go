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

// labeledURL is an address at which the circle answers, and where it works.
type labeledURL struct{ Where, URL string }

// reachableURLs lists the addresses for a path: that which works from everywhere, if there is one; that
// of this house; and the one by which the box of any house answers on its own network.
func (q *request) reachableURLs(path string) (list []labeledURL) {
	if publicBase := q.publicBaseURL(); publicBase != "" {
		list = append(list, labeledURL{q.Translate("door.world"), publicBase + path})
	}
	here := q.LocalBoxNames().House
	if localBase := q.localBaseURL(); localBase != "" {
		list = append(list, labeledURL{q.Translate("door.house", "house", here), localBase + path})
	}
	if others := q.otherHouseNames(); len(others) > 0 {
		key := "door.house.any"
		if len(others) == 1 {
			key = "door.house"
		}
		list = append(list, labeledURL{q.Translate(key, "house", others[0], "houses", q.Translator.JoinList(others)), "http://" + page.SharedHostName + path})
	}
	return list
}

// otherHouseNames are the names of all houses but this one.
func (q *request) otherHouseNames() (names []string) {
	here := q.LocalBoxNames().House
	for _, h := range q.cfg.Circle.Roster().Houses() {
		if h.Name != here {
			names = append(names, h.Name)
		}
	}
	slices.SortFunc(names, collation.Compare)
	return names
}

// publicBaseURL is the start of addresses that work from everywhere, empty while none does. It is the
// name of this house, below that of the circle: so whoever comes by it comes to this box first,
// which made what they open, and to others when it is away.
func (q *request) publicBaseURL() string {
	n := q.workingPublicName()
	if n.Domain == "" {
		return ""
	}
	r := q.cfg.Circle.Roster()
	self, _ := r.Box(q.cfg.Box)
	for _, label := range localname.LabelsFor(r).HouseLabels(self.House) {
		for _, own := range []string{label + "." + n.Domain, label + localname.HouseConflictSuffix + "." + n.Domain} {
			if slices.Contains(n.HostNames, own) {
				return "https://" + own
			}
		}
	}
	return "https://" + n.Domain
}

// workingPublicName is the public name of the circle; zero while there is none, or as good as none.
func (s *Server) workingPublicName() api.DomainStatus {
	if s.cfg.PublicDomain == nil {
		return api.DomainStatus{}
	}
	n, err := s.cfg.PublicDomain.PublicName()
	if err != nil || n.CertExpiry.IsZero() || n.ProblemCode != "" {
		return api.DomainStatus{}
	}
	return n
}

func (s *Server) workingPublicDomain() string { return s.workingPublicName().Domain }

// localBaseURL is the start of addresses that others on the network of this house can open: the one
// at which the person is, unless that works for them alone. Empty: none is known.
func (q *request) localBaseURL() string {
	host := page.NormalizeHost(q.R.Host)
	addr, _ := netip.ParseAddr(host) // a name is no address
	isLoopback := host == "localhost" || addr.IsLoopback()
	if q.R.TLS == nil && !isLoopback {
		return q.BaseURL()
	}
	if label, local := strings.CutSuffix(q.BoxHostName(), ".local"); local && slices.Contains(localname.LabelsFor(q.cfg.Circle.Roster()).BoxLabels(q.cfg.Box), label) {
		if isLoopback {
			return q.BoxBaseURL(q.R)
		}
		return "http://" + q.BoxHostName()
	}
	if isLoopback {
		return q.BaseURL() // nobody answers to names here: a circle for trying out, on one machine
	}
	return ""
}

// pendingInvitation is an invitation to a person that holds.
type pendingInvitation struct{ ID, Name, By, Until string }

func (q *request) listPendingInvitations() (list []pendingInvitation, err error) {
	open, err := q.cfg.Circle.Invitations()
	userNames := q.userDisplayNames()
	for _, i := range open {
		list = append(list, pendingInvitation{invitationID(i), cmp.Or(i.FullName, i.Name), userNames[i.InvitedBy], q.FormatTime(fromUnixMilli(i.Expires))})
	}
	return list, err
}

// handleRevokeInvitation takes an invitation back.
func (q *request) handleRevokeInvitation() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if err := q.revokeInvitation(f.Get("which")); err != nil {
		return err
	}
	q.RedirectFlash("/circle", page.Flash{Text: q.Translate("invite.revoked")})
	return nil
}

func invitationID(i circlestate.Invite) string { return hex.EncodeToString(i.Hash[:8]) }

// fromUnixMilli reads a time that is stored in milliseconds.
func fromUnixMilli(ms int64) time.Time { return time.UnixMilli(ms) }
