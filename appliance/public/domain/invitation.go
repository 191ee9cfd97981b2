package domain

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
)

// maxInvitedRelays is the number of relays to which a box can stay connected.
const maxInvitedRelays = 4

// DescribeInvitation asks a relay what an invitation offers, without using it up. The error is an
// *i18n.Error.
func (m *Manager) DescribeInvitation(ctx context.Context, inv relayapi.Invitation) (relayapi.Offer, error) {
	if !m.hasFormatLevel() {
		return relayapi.Offer{}, newSettingError("needs-update")
	}
	if inv.ForRelay {
		return relayapi.Offer{}, ExplainRelayError(relayapi.ErrWrongInvitationKind)
	}
	offer, err := m.cfg.RelayClient.Describe(ctx, inv)
	if err != nil {
		m.cfg.Logger.Info("cannot look up relay invitation", "relay", inv.Relay.ID.Short(), "err", err)
	}
	return offer, ExplainRelayError(err)
}

// RedeemInvitation has a relay admit the circle, and makes all boxes use that relay. Repeating it
// is harmless. The error is an *i18n.Error or an error from writing the circle state.
//
// If name.Domain is a label, with or without the relay's zone, it becomes the circle's name. The
// ACME settings are taken from name, or from the current name where name has none.
func (m *Manager) RedeemInvitation(ctx context.Context, invitation string, name Settings) error {
	inv, err := relayapi.ParseInvitation(invitation)
	if err != nil {
		return ExplainRelayError(err)
	}
	offer, err := m.DescribeInvitation(ctx, inv)
	if err != nil {
		return err
	}
	if !m.hasRoomFor(offer.Relays) {
		return newSettingError("relay-too-many")
	}
	if name.normalize(); name.Domain == "" {
		return m.redeem(ctx, inv, "")
	}
	label, err := parseRelayLabel(name.Domain, offer.Zone)
	if err != nil {
		return ExplainRelayError(err)
	}
	s := m.relayNameSettings(label, offer, name)
	if err := m.checkSettings(s); err != nil { // before the invitation is spent
		return err
	}
	if err := m.redeem(ctx, inv, label); err != nil {
		return err
	}
	if err := m.SetSettings(ctx, s); err != nil {
		return err
	}
	return m.ClearSignup()
}

func parseRelayLabel(typed, zone string) (string, error) {
	if zone == "" {
		return "", relayapi.ErrNoZone
	}
	return relayapi.ParseLabel(strings.TrimSuffix(typed, "."+zone))
}

func (m *Manager) hasRoomFor(relays []relayapi.Relay) bool {
	ids := map[ident.BoxID]bool{}
	for _, r := range m.invitedRelays() {
		ids[r.ID] = true
	}
	for _, r := range relays {
		ids[r.ID] = true
	}
	return len(ids) <= maxInvitedRelays
}

func (m *Manager) relayNameSettings(label string, offer relayapi.Offer, given Settings) Settings {
	current, _, _ := m.Settings()
	s := Settings{
		Domain: label + "." + offer.Zone, Zone: offer.Zone, DNSProvider: ProviderRelay, Port: cmp.Or(given.Port, DefaultPort), CTSearch: given.CTSearch,
		ACMEDirectoryURL: given.ACMEDirectoryURL, RootCAs: given.RootCAs, Resolvers: given.Resolvers,
		ACMEContactEmail: cmp.Or(given.ACMEContactEmail, current.ACMEContactEmail),
	}
	if given.ACMEDirectoryURL == "" {
		s.ACMEDirectoryURL, s.RootCAs = current.ACMEDirectoryURL, cmp.Or(given.RootCAs, current.RootCAs)
	}
	if given.Port == 0 && !slices.Contains(offer.Ports, DefaultPort) && slices.Contains(offer.Ports, AlternatePort) {
		s.Port = AlternatePort
	}
	return s
}

// redeem obtains an admission and stores it. It replaces the admission for the same name, or the
// same relay's admission without a name.
func (m *Manager) redeem(ctx context.Context, inv relayapi.Invitation, label string) error {
	a, err := m.cfg.RelayClient.Redeem(ctx, inv, label)
	if err != nil {
		m.cfg.Logger.Info("cannot redeem relay invitation", "relay", inv.Relay.ID.Short(), "err", err)
		return ExplainRelayError(err)
	}
	return m.updateAdmissions(ctx, func(list []relayapi.Admission) []relayapi.Admission {
		return slices.Insert(slices.DeleteFunc(list, func(old relayapi.Admission) bool {
			if old.Grant.Label == "" {
				return old.Grant.Issuer == a.Grant.Issuer
			}
			return old.Grant.Domain() == a.Grant.Domain()
		}), 0, a)
	})
}

// RemoveRelay forgets the admissions to a relay and to the relay that shares its zone. It fails
// while the current name or a former name is in that zone.
func (m *Manager) RemoveRelay(ctx context.Context, relay ident.BoxID) error {
	listsRelay := func(a relayapi.Admission) bool {
		return slices.ContainsFunc(a.RelayList.Relays, func(r relayapi.Relay) bool { return r.ID == relay })
	}
	s, _, err := m.Settings()
	if err != nil {
		return err
	}
	admissions := m.admissions()
	i := slices.IndexFunc(admissions, listsRelay)
	if i < 0 {
		return newSettingError("relay-not-used")
	}
	for _, name := range s.distinctDomains() {
		if a, _ := m.admissionFor(name.Domain); name.DNSProvider == ProviderRelay && listsRelay(a) {
			return newSettingError("relay-has-name", "name", name.Domain)
		}
	}
	if err := m.recordRemovedRelays(ctx, admissions[i].RelayList.Relays); err != nil {
		return err
	}
	return m.updateAdmissions(ctx, func(list []relayapi.Admission) []relayapi.Admission { return slices.DeleteFunc(list, listsRelay) })
}

// ExplainRelayError converts an error from package relayapi to an *i18n.Error. It returns nil for
// nil.
func ExplainRelayError(err error) error {
	if err == nil {
		return nil
	}
	for _, known := range []struct {
		err  error
		code string
	}{
		{relayapi.ErrNotInvitation, "not-invitation"},
		{relayapi.ErrInvitationDamaged, "invitation-damaged"},
		{relayapi.ErrInvitationUnknown, "invitation-unknown"},
		{relayapi.ErrInvitationExpired, "invitation-expired"},
		{relayapi.ErrInvitationUsed, "invitation-used"},
		{relayapi.ErrWrongInvitationKind, "invitation-for-relay"},
		{relayapi.ErrNoZone, "relay-no-zone"},
		{relayapi.ErrInvalidLabel, "label-invalid"},
		{relayapi.ErrLabelTaken, "label-taken"},
		{relayapi.ErrWeeklyNameLimit, "relay-weekly-limit"},
		{relayapi.ErrTooManyLabels, "relay-label-limit"},
		{relayapi.ErrRemoved, "relay-removed"},
		{relayapi.ErrNotMember, "relay-not-member"},
		{relayapi.ErrRelayTooOld, "relay-too-old"},
		{relayapi.ErrUnreachable, "relay-unreachable"},
	} {
		if errors.Is(err, known.err) {
			return newSettingError(known.code)
		}
	}
	return newSettingError("relay-failed")
}
