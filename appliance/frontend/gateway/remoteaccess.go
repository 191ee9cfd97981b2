package gateway

import (
	"context"
	"slices"
	"strings"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/appliance/public/domain"
	"redhen/appliance/public/relay/relayapi"
	"redhen/appliance/public/relay/relaycheck"
)

// SetPublicName sets the circle's public name and has the DNS provider point it to the circle.
func (g *Gateway) SetPublicName(ctx context.Context, s domain.Settings) error {
	if !g.cfg.Circle.IsClaimed() {
		return circle.ErrNoCircle
	}
	if s.Port == 0 && !s.HomeOnly {
		g.TestRoutersBeforeFirstName(ctx)
	}
	return g.DomainManager.SetSettings(ctx, s)
}

// SetHomeOnly sets whether the circle's name serves only HTTPS at home, without remote access.
func (g *Gateway) SetHomeOnly(ctx context.Context, on bool) error {
	return g.DomainManager.SetHomeOnly(ctx, on)
}

// RemovePublicName removes the circle's public name. It ends the former names first, so that the
// apps that still use them are logged out.
func (g *Gateway) RemovePublicName(ctx context.Context) error {
	s, _, _ := g.DomainManager.Settings() // unreadable settings must still be removable
	for _, former := range s.Former {
		if err := g.EndFormerName(ctx, former); err != nil {
			return err
		}
	}
	return g.DomainManager.ClearSettings(ctx)
}

// RemoveFormerName ends the former name that a keeper has typed or pasted as a host[:port] or URL.
func (g *Gateway) RemoveFormerName(ctx context.Context, name string) error {
	s, _, err := g.DomainManager.Settings()
	if err != nil {
		return err
	}
	hostPort := strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(name)), "https://"), "/")
	for _, former := range s.Former {
		if former.HostPort() == strings.TrimSuffix(hostPort, ":443") {
			return g.EndFormerName(ctx, former)
		}
	}
	return i18n.Refusal("name", "remote.former.unknown", "name", name)
}

// TestRouters checks which houses and relays can be reached from the internet now.
func (g *Gateway) TestRouters(ctx context.Context) (domain.Reachability, error) {
	if !g.cfg.Circle.IsClaimed() {
		return domain.Reachability{}, circle.ErrNoCircle
	}
	return g.DomainManager.TestRouters(ctx), ctx.Err()
}

// TestRoutersBeforeFirstName runs the router test if the circle has no name and the keeper has
// skipped the test. Its result decides the port of the name. A box that does not listen on port 8443
// leaves the port at 443.
func (g *Gateway) TestRoutersBeforeFirstName(ctx context.Context) {
	hasChoice := slices.Contains(g.listeningPorts(), domain.AlternatePort)
	if hasChoice && g.DomainManager.PublicDomain() == "" && g.DomainManager.Reachability().CheckedAt.IsZero() {
		g.DomainManager.TestRouters(ctx)
	}
}

// InspectRelay asks the relay what an invitation offers, and tests the relay's DNS records and
// ports from this box. It does not use up the invitation.
func (g *Gateway) InspectRelay(ctx context.Context, inv relayapi.Invitation) (relayapi.Offer, relaycheck.Report, error) {
	offer, err := g.DomainManager.DescribeInvitation(ctx, inv)
	if err != nil {
		return offer, nil, err
	}
	return offer, relaycheck.CheckOffer(ctx, offer, relaycheck.Options{}), nil
}

// AcceptRelayInvitation has a relay admit the circle. If r has a label, that name in the relay's
// zone becomes the circle's public name. A name that was for home only gets remote access.
func (g *Gateway) AcceptRelayInvitation(ctx context.Context, r boxapi.RelayInvitationRequest) error {
	if !g.cfg.Circle.IsClaimed() {
		return circle.ErrNoCircle
	}
	err := g.DomainManager.RedeemInvitation(ctx, r.Invitation, domain.Settings{
		Domain: r.Label, ACMEDirectoryURL: r.ACMEDirectoryURL, RootCAs: r.RootCAs, ACMEContactEmail: r.ACMEContactEmail, Resolvers: r.Resolvers,
	})
	if s, _, _ := g.DomainManager.Settings(); err == nil && s.HomeOnly {
		return g.SetHomeOnly(ctx, false)
	}
	return err
}

// LeaveRelay stops using the invited relay with the given name or ID.
func (g *Gateway) LeaveRelay(ctx context.Context, name string) error {
	name = strings.TrimSpace(name)
	for _, r := range g.DomainManager.Relays() {
		if strings.EqualFold(r.Name, name) || string(r.Relay) == name {
			return g.DomainManager.RemoveRelay(ctx, r.Relay)
		}
	}
	return i18n.Refusal("name", "remote.relay.unknown", "name", name)
}

// SetCTSearch selects the service that is searched for certificates of the circle's name.
func (g *Gateway) SetCTSearch(ctx context.Context, service string) error {
	return g.DomainManager.SetCTSearch(ctx, service)
}
