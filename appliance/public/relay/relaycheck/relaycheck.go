// Package relaycheck tests a relay from outside: its ports in each address family, its DNS server
// and the delegation of its zone. A relay cannot run these tests on itself, because its own
// connections do not pass the hosting provider's firewall.
package relaycheck

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"redhen/appliance/public/dnsquery"
	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p"
)

// stageTimeout bounds each of the three stages: the offer, the parallel checks, and CAA.
const stageTimeout = 8 * time.Second

// Options configures the checks. The zero value is valid.
type Options struct {
	Resolvers []string // host:port; empty means the system's
}

// checker holds the environment of the checks.
type checker struct {
	resolvers         dnsquery.Servers
	dnsPort, httpPort uint16 // of a relay
	httpsPorts        []uint16
	parentPort        uint16 // of the parent zone's name servers
	hasRoute          func(netip.Addr) bool
}

func newChecker(opt Options) checker {
	return checker{resolvers: opt.Resolvers, dnsPort: 53, parentPort: 53, httpPort: 80, httpsPorts: []uint16{443, 8443}, hasRoute: hasRoute}
}

// Run asks a relay what an invitation offers, and then calls [CheckOffer]. It needs no circle and
// does not use up the invitation. It takes at most 24 seconds.
func Run(ctx context.Context, inv relayapi.Invitation, opt Options) Report {
	c := newChecker(opt)
	offer, err := c.fetchOffer(ctx, &inv)
	report := Report{c.judgeInvitation(inv.Relay, offer, err)}
	if err != nil {
		if !slices.ContainsFunc(inv.Relay.Addrs, c.hasRoute) {
			return report
		}
		offer = relayapi.Offer{Relays: []relayapi.Relay{inv.Relay}, Ports: c.httpsPorts}
	}
	return append(report, CheckOffer(ctx, offer, opt)...)
}

// CheckOffer checks the relays and the zone of an offer. It takes at most 16 seconds. It sends
// nothing if a relay has a loopback address.
func CheckOffer(ctx context.Context, offer relayapi.Offer, opt Options) Report {
	for _, relay := range offer.Relays {
		if i := slices.IndexFunc(relay.Addrs, netip.Addr.IsLoopback); i >= 0 {
			return Report{Finding{Check: CheckPort, Target: relay.Addrs[i].String()}.with(NotChecked, "relaycheck.loopback")}
		}
	}
	return newChecker(opt).checkOffer(ctx, offer)
}

// fetchOffer asks the relay for its zone and addresses, under a temporary key. If the invitation has
// only a host name, fetchOffer adds the host's addresses to it.
func (c checker) fetchOffer(ctx context.Context, inv *relayapi.Invitation) (relayapi.Offer, error) {
	ctx, cancel := context.WithTimeout(ctx, stageTimeout)
	defer cancel()
	key, err := ident.NewKey(nil)
	if err == nil && len(inv.Relay.Addrs) == 0 {
		inv.Relay.Addrs, err = c.lookupHost(ctx, inv.Relay.Host)
	}
	if err != nil {
		return relayapi.Offer{}, err
	}
	host, err := p2p.New(p2p.Config{Key: key})
	if err != nil {
		return relayapi.Offer{}, err
	}
	defer host.Close()
	client := relayapi.Client{Transport: host, LookupHost: c.lookupHost}
	return client.Describe(ctx, *inv)
}

// judgeInvitation converts the result of fetchOffer to a finding.
func (c checker) judgeInvitation(relay relayapi.Relay, offer relayapi.Offer, err error) Finding {
	f := Finding{Check: CheckInvitation, Target: relay.Host}
	if len(relay.Addrs) > 0 {
		f.Target = cmp.Or(relay.Host, relay.Addrs[0].String())
	}
	switch {
	case err == nil && offer.UsesLeft == 0:
		return f.with(Warning, "relaycheck.invitation-used")
	case err == nil:
		return f.with(Passed, "relaycheck.invitation-ok")
	case errors.Is(err, relayapi.ErrInvitationUnknown), errors.Is(err, relayapi.ErrInvitationExpired):
		return f.with(Failed, "relaycheck.invitation-invalid")
	case len(relay.Addrs) == 0:
		return f.with(Failed, "relaycheck.host-unknown")
	case !slices.ContainsFunc(relay.Addrs, c.hasRoute) && !relay.Addrs[0].IsLoopback():
		return f.with(NotChecked, "relaycheck.no-route", "family", family(relay.Addrs[0]))
	}
	return f.with(Failed, "relaycheck.unreachable", "port", relay.Port)
}

func (c checker) checkOffer(ctx context.Context, offer relayapi.Offer) Report {
	var tasks []task
	for i, relay := range offer.Relays {
		listening := c.httpsPorts
		if i == 0 {
			listening = offer.Ports // the offer says nothing about the second relay's ports
		}
		tasks = append(tasks, func(ctx context.Context) Report { return c.checkRelay(ctx, relay, offer.Zone, listening) })
	}
	if offer.Zone == "" {
		return runAll(ctx, tasks)
	}
	report := runAll(ctx, append(tasks, func(ctx context.Context) Report { return c.checkDelegation(ctx, offer) }))
	if slices.ContainsFunc(report, func(f Finding) bool { return f.Result == Failed && f.Check != CheckPort }) {
		// The lookup would repeat the failure, and leave a negative answer in the resolver's cache.
		return append(report, Finding{Check: CheckCAA, Target: offer.Zone}.with(NotChecked, "relaycheck.caa-skipped"))
	}
	return append(report, c.checkCAA(ctx, offer.Zone))
}

func (c checker) checkRelay(ctx context.Context, relay relayapi.Relay, zone string, listening []uint16) Report {
	if len(relay.Addrs) == 0 {
		if relay.Addrs, _ = c.lookupHost(ctx, relay.Host); len(relay.Addrs) == 0 {
			return Report{Finding{Check: CheckHost, Target: relay.Host}.with(Failed, "relaycheck.host-unknown")}
		}
	}
	relay.Addrs = relay.Addrs[:min(len(relay.Addrs), relayapi.MaxRelayAddrs)]
	var tasks []task
	if relay.Host != "" {
		tasks = append(tasks, func(ctx context.Context) Report { return c.checkHost(ctx, relay) })
	}
	for _, ip := range relay.Addrs {
		tasks = append(tasks, func(ctx context.Context) Report { return c.checkPorts(ctx, ip, c.services(relay, zone, listening)) })
	}
	return runAll(ctx, tasks)
}

type task func(context.Context) Report

// runAll runs tasks in parallel, since each closed port costs a timeout.
func runAll(ctx context.Context, tasks []task) Report {
	ctx, cancel := context.WithTimeout(ctx, stageTimeout)
	defer cancel()
	reports := make([]Report, len(tasks))
	var wg sync.WaitGroup
	for i, run := range tasks {
		wg.Go(func() { reports[i] = run(ctx) })
	}
	wg.Wait()
	return slices.Concat(reports...)
}
