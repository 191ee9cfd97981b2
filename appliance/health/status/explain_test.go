package status_test

import (
	"context"
	"strings"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/p2p/portmap"
)

func allRouters(port int) (all []p2papi.RouterFacts) {
	for answer := range portmap.StatusMapped + 1 {
		for _, isCarrierNAT := range []bool{true, answer == portmap.StatusMappedToPrivateAddr} {
			for _, hasIPv6 := range []bool{false, true} {
				all = append(all, p2papi.RouterFacts{IsKnown: true, PortMapStatus: answer, IsCarrierNAT: isCarrierNAT, HasIPv6: hasIPv6, Port: port})
			}
		}
	}
	return all
}

// adviceFor returns the sentences of advice that concern one house.
func adviceFor(advice, place string) (text string) {
	for sentence := range strings.SplitSeq(advice, ". ") {
		if strings.Contains(sentence, place) || pagetest.Contains(sentence, "@connect.place.either") || pagetest.Contains(sentence, "@connect.place.both") {
			text += sentence + ". "
		}
	}
	return text
}

func TestAdviseRouters_SuggestsOnlyWhatCanHelp(t *testing.T) {
	for _, own := range allRouters(4717) {
		for _, peer := range append(allRouters(4717), allRouters(14717)...) {
			advice := status.AdviseRouters(i18n.English(), own, peer, "Mill Lane")
			for place, r := range map[string]p2papi.RouterFacts{"this house": own, "Mill Lane": peer} {
				text := adviceFor(advice, place)
				for word, want := range map[string]bool{
					status.DescribePort(i18n.English(), r.Port): !r.IsCarrierNAT,
					"forward": !r.IsCarrierNAT && r.PortMapStatus != portmap.StatusMapped,
					"UPnP":    !r.IsCarrierNAT && r.PortMapStatus == portmap.StatusNoRouter,
					"IPv6":    !r.HasIPv6,
				} {
					if strings.Contains(text, word) != want {
						t.Fatalf("%s with %+v: want %q to be %t in: %s", place, r, word, want, advice)
					}
				}
			}
		}
	}
}

func TestExplain_FillsEveryPlaceholder(t *testing.T) {
	for _, tr := range i18n.Languages() {
		for problem := range p2papi.ProblemBlocked + 1 {
			for partner := range status.PartnerInvitee + 1 {
				c := status.Explain(tr, p2papi.Diagnosis{Problem: problem}, partner, "")
				if (c.Text() == "") != (problem == p2papi.ProblemNone) || strings.Contains(c.Text(), "{") || strings.Contains(c.Text(), "connect.") {
					t.Errorf("problem %d, partner %d: %+v", problem, partner, c)
				}
			}
		}
	}
}

// fakeHost has one directory and one open ticket.
type fakeHost struct {
	problem    p2papi.ConnectProblem
	directory  p2papi.DirectoryStatus
	canBeFound bool
}

func (h fakeHost) Diagnose(ident.BoxID) p2papi.Diagnosis { return p2papi.Diagnosis{} }
func (h fakeHost) DiagnoseTicket(string) p2papi.Diagnosis {
	return p2papi.Diagnosis{Problem: h.problem}
}
func (h fakeHost) DirectoryStatuses() []p2papi.DirectoryStatus {
	return []p2papi.DirectoryStatus{h.directory}
}
func (h fakeHost) CanBeFound(context.Context) bool { return h.canBeFound }

func TestExplainTicket(t *testing.T) {
	on, silent := p2papi.DirectoryStatus{IsEnabled: true}, p2papi.DirectoryStatus{IsEnabled: true, IsSilent: true}
	for _, c := range []struct {
		host fakeHost
		want string
	}{
		{fakeHost{directory: on}, ""}, // the first request is still on its way
		{fakeHost{directory: silent, canBeFound: true}, ""},
		{fakeHost{directory: silent}, "home network, because no public directory has responded."},
		{fakeHost{}, "home network, because public directories are off."},
		{fakeHost{problem: p2papi.ProblemNoDirectory, directory: silent, canBeFound: true}, "no sign of the box at Mill Lane. The invitation is still unused."},
		{fakeHost{problem: p2papi.ProblemBlocked, directory: silent}, "The box at Mill Lane is online, but your routers block each other. The invitation is still unused."},
	} {
		got := status.ExplainTicket(t.Context(), i18n.English(), c.host, "id", "Mill Lane").Reason
		if !strings.HasSuffix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: %q", c.host, got)
		}
	}
}
