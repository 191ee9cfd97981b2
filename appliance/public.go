package appliance

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/vault"
	"redhen/appliance/circle"
	"redhen/appliance/feature/site/hostnames"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/sitehost/shaper"
	"redhen/appliance/frontend/web/passkey"
	"redhen/appliance/health/status"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/domain"
	"redhen/appliance/public/ingress"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// publicAccess holds the components that make this box reachable under the circle's public name.
type publicAccess struct {
	vault           *vault.Vault
	domain          *domain.Manager
	certs           *certs.Manager
	localListener   *ingress.Listener // accepts the visitor connections that this box serves
	proxy           *ingress.Proxy    // routes visitors to a box; nil if this box has no public listener
	httpsListener   net.Listener      // the listener of proxy
	siteHosts       *hostnames.Manager
	bandwidthShaper *shaper.Shaper               // limits the bandwidth for visitors of share links and sites
	floodLimiter    connectionFloodReportLimiter // limits how often relays may report connection floods
}

// ErrPublicListener means that the HTTPS listener for visitors could not be opened.
var ErrPublicListener = errors.New("open the public door")

// openPublicAccess opens the public HTTPS listener and the components behind it.
func (a *Appliance) openPublicAccess() (err error) {
	p := &a.publicAccess
	if p.vault, err = vault.New(vault.Config{Key: a.key, RaftNode: a.node, Logger: a.log}); err != nil {
		return err
	}
	if p.certs, err = certs.New(certs.Config{Vault: p.vault, RenewCheckInterval: a.cfg.CertCheckInterval, Logger: a.log}); err != nil {
		return err
	}
	p.domain, err = domain.New(domain.Config{
		Self: a.key.BoxID(), Vault: p.vault, Roster: a.circle.LatestRoster, IsLeader: a.isCircleLeader, PeerLinks: a.host.Links,
		BoxAddrs: a.host.AddrsOf, OpenStream: a.host.Open, ProbeListener: ingress.Probe, Relays: a.host.ActiveRentedRelays, Logger: a.log,
		SignupFile: filepath.Join(a.cfg.Dir, statedir.RequestedDomainFile), SitesEnabled: a.supportsSites, IsSiteName: func(name string) bool { return p.siteHosts.WasNameUsed(name) }, IsVisitorTrafficUsedUp: a.isTrafficExhausted,
	})
	if err != nil {
		return err
	}
	p.siteHosts = a.newSiteHostnames()
	p.bandwidthShaper = shaper.New(shaper.Config{
		UploadLimit: func() int64 { return a.uploadBandwidthLimit(time.Time{}) }, RoundTripTimes: a.remoteHouseRTTs, RequestFreshRoundTripTimes: a.host.ForceHeartbeats, UsageFile: filepath.Join(a.cfg.Dir, statedir.VisitorTrafficFile), Logger: a.log,
	})
	p.localListener = ingress.NewListener(a.servesPublicName)
	p.localListener.AcceptsOnlyFromLocalProxy, p.localListener.OnBytesSent = a.declinesSite, p.bandwidthShaper.RecordSentBytes
	a.host.SetVisitorHostnames(a.relayedHostNames)
	a.host.Handle(ingress.ForwardProtocol, p2p.AllowRentedRelays, p.localListener.HandleStream)
	a.host.Handle(ingress.ConnectionFloodProtocol, p2p.AllowRentedRelays, a.handleRelayFloodReport)
	a.host.Handle(domain.ProbeProtocol, p2p.AllowMembers, p.domain.HandleProbeRequest)
	if a.cfg.HTTPSAddr == "" {
		return nil
	}
	p.httpsListener, err = net.Listen("tcp", a.cfg.HTTPSAddr)
	switch {
	case err != nil && a.cfg.HTTPSOptional:
		a.log.Info("no door for visitors", "err", err)
		return nil
	case err != nil:
		return fmt.Errorf("%w: %w", ErrPublicListener, err)
	}
	p.proxy, err = ingress.NewProxy(ingress.Config{
		BoxKey: a.key, Route: a.routePublicName, OpenStream: a.host.Open, LocalListener: p.localListener, Throttle: a.meterForwardedBytes, OnConnectionFlood: a.logLocalConnectionFlood, Logger: a.log,
	})
	return err
}

// isCircleLeader reports whether this box leads the shard of the circle state, and whether that
// shard has a leader at all.
func (a *Appliance) isCircleLeader(ctx context.Context) (isLeader, hasLeader bool) {
	leader := a.circleLeader(ctx)
	return leader == a.id, leader != ""
}

// servesPublicName reports whether this box currently serves a public name. The acme flag marks a
// connection for an ACME challenge.
func (a *Appliance) servesPublicName(name string, acme bool) bool {
	if _, known := a.publicAccess.domain.BoxesForHost(name); !known {
		return a.servesSiteName(name, acme)
	}
	return acme || isServingVisitors(a.cfg.Dir) && a.publicAccess.certs.HasValidCert(name)
}

// relayedHostNames returns the host names for which relays may forward visitors to this box.
func (a *Appliance) relayedHostNames() []string {
	if !isServingVisitors(a.cfg.Dir) {
		return nil
	}
	names := append(a.publicAccess.domain.HostNames(), a.publicAccess.siteHosts.ServedHosts()...)
	return names[:min(len(names), relayauth.MaxHostnames)]
}

// routePublicName returns the boxes that serve a host name, in order of preference: the boxes of
// the house that the name refers to, then this box, then the others, nearest first.
func (a *Appliance) routePublicName(name string) ingress.Route {
	reachable := a.boxesByProximity()
	first, known := a.publicAccess.domain.BoxesForHost(name)
	if !known {
		return a.routeSiteName(name, reachable)
	}
	house := slices.DeleteFunc(slices.Clone(first), func(b ident.BoxID) bool { return !slices.Contains(reachable, b) })
	others := slices.DeleteFunc(reachable, func(b ident.BoxID) bool { return slices.Contains(house, b) })
	return ingress.Route{IsKnownHost: true, Boxes: append(house, others...), NumPreferredBoxes: len(house)}
}

// boxesByProximity returns this box followed by the reachable boxes, nearest first.
func (a *Appliance) boxesByProximity() []ident.BoxID {
	links := a.host.Links()
	slices.SortStableFunc(links, func(x, y p2p.Link) int {
		return cmp.Or(cmp.Compare(y.State, x.State), cmp.Compare(x.RTT, y.RTT))
	})
	boxes := []ident.BoxID{a.key.BoxID()}
	for _, l := range links {
		if l.State != p2p.LinkDown {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// runPublicAccess maintains the public name and serves visitors until ctx is done.
func (a *Appliance) runPublicAccess(ctx context.Context) error {
	p := &a.publicAccess
	defer p.certs.Close()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return p.vault.Run(ctx) })
	group.Go(func() error { return p.domain.Run(ctx) })
	group.Go(func() error { return p.certs.Run(ctx) })
	group.Go(func() error { return p.siteHosts.Run(ctx) })
	group.Go(func() error { return p.bandwidthShaper.Run(ctx) })
	group.Go(func() error { return a.maintainPublicName(ctx) })
	if p.proxy != nil {
		group.Go(func() error { return p.proxy.Serve(ctx, p.httpsListener) })
	}
	return group.Wait()
}

// maintainPublicName requests certificates for the configured public name, and rotates the secrets
// that a stolen box knows. It also publishes whether this box has used up its traffic allowance. It
// runs until ctx is done.
func (a *Appliance) maintainPublicName(ctx context.Context) error {
	for {
		changed := a.node.CircleChanged()
		if err := a.requestCertificates(ctx); err != nil {
			a.log.Warn("certificates", "err", err)
		}
		if err := a.rotateSecretsAfterTheft(ctx); err != nil && ctx.Err() == nil {
			a.log.Warn("secrets that a box outside knows are not changed yet", "err", err)
		}
		if err := a.publishTrafficExhausted(ctx); err != nil && ctx.Err() == nil {
			a.log.Warn("the circle is not told whether this house rests", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(time.Minute):
		}
	}
}

func (a *Appliance) requestCertificates(ctx context.Context) error {
	s, ok, err := a.publicAccess.domain.Settings()
	if err == nil {
		a.hasPublicName.Store(ok)
	}
	switch {
	case errors.Is(err, vault.ErrSecretNotReceived):
		return nil // the key to the vault will come from another box
	case err != nil:
		return err
	case !ok:
		return a.publicAccess.certs.SetOrder(ctx, certs.Order{})
	}
	settingsJSON, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return a.publicAccess.certs.SetOrder(ctx, certs.Order{
		Domain: s.Domain, DNSProvider: domain.NewProvider(s).ChallengeProvider(), DirectoryURL: s.ACMEDirectoryURL, RootCAs: s.RootCAs,
		Email: s.Email, Resolvers: s.Resolvers, SettingsFingerprint: string(settingsJSON),
	})
}

// lastSecretRotationVaultKey names the vault entry that stores the roster revision of the last theft after
// which the secrets were rotated.
const lastSecretRotationVaultKey = "domain/rotated"

// rotateSecretsAfterTheft rotates the circle's secret and the keys of its certificates once after a
// box was stolen or has split from the circle. Only the leader does this. Only a user can change
// the DNS provider's token, so the status report asks for that.
func (a *Appliance) rotateSecretsAfterTheft(ctx context.Context) error {
	theftRev := a.circle.Roster().LastLockoutRev() // a roster revision, so no clock is involved
	if theftRev == 0 {
		return nil
	}
	if isLeader, hasLeader := a.isCircleLeader(ctx); !isLeader || !hasLeader {
		return nil
	}
	if done, err := a.secretsRotatedSince(theftRev); done || err != nil {
		return err
	}
	a.log.Info("secrets that a stolen box knows are changed")
	if err := errors.Join(a.publicAccess.vault.Rotate(ctx), a.publicAccess.certs.RotateKeys(ctx)); err != nil {
		return err
	}
	return a.publicAccess.vault.Put(ctx, lastSecretRotationVaultKey, strconv.AppendUint(nil, theftRev, 10))
}

// secretsRotatedSince reports whether the secrets were rotated at or after the given roster
// revision.
func (a *Appliance) secretsRotatedSince(rev uint64) (bool, error) {
	raw, err := a.publicAccess.vault.Get(lastSecretRotationVaultKey)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	done, err := strconv.ParseUint(string(raw), 10, 64)
	return err == nil && done >= rev, nil
}

// isSecretRotationDue reports whether a rotation by rotateSecretsAfterTheft is due and is not known to
// have happened.
func (a *Appliance) isSecretRotationDue() bool {
	theftRev := a.circle.Roster().LastLockoutRev()
	if theftRev == 0 || a.publicAccess.vault == nil {
		return false
	}
	done, _ := a.secretsRotatedSince(theftRev) // on a read error the rotation counts as not done
	return !done
}

// isServingVisitors reports whether this box serves visitors of the public name, as stored by
// [Appliance.SetServeVisitors].
func isServingVisitors(dir string) bool {
	return readBoolSetting(filepath.Join(dir, statedir.ServeVisitorsSwitchFile))
}

// SetServeVisitors sets whether this box serves visitors of the public name. When the setting is
// off, the box only forwards visitors to other houses.
func (a *Appliance) SetServeVisitors(on bool) error {
	return writeBoolSetting(filepath.Join(a.cfg.Dir, statedir.ServeVisitorsSwitchFile), on)
}

var _ vault.RaftNode = (*raftnode.Node)(nil)

// webPortsToForward returns the TCP ports that the router should forward for visitors while the
// circle has a public name.
func (a *Appliance) webPortsToForward() (ports []int) {
	if a.cfg.HTTPSAddr == "" {
		return nil
	}
	for _, at := range []string{a.cfg.HTTPSAddr, a.cfg.HTTPAddr} {
		_, port, err := net.SplitHostPort(at)
		if n, parseErr := strconv.Atoi(port); err == nil && parseErr == nil && (n == 443 || n == 80) {
			ports = append(ports, n)
		}
	}
	return ports
}

// publicNameStatus describes the public name for the status monitor. It returns nil if there is no
// public name.
func (a *Appliance) publicNameStatus() *status.PublicName {
	if a.publicAccess.domain == nil {
		return nil
	}
	s, ok, err := a.publicAccess.domain.Settings()
	if err != nil || !ok {
		return nil
	}
	n := &status.PublicName{Domain: s.Domain, Provider: s.ProviderName(), ConfiguredAt: time.UnixMilli(s.CredentialsSetAt)}
	if r := a.publicAccess.domain.LatestReport(); r.ProblemSince != 0 {
		n.Problem, n.ProblemSince = string(r.Problem), time.UnixMilli(r.ProblemSince)
	}
	cert := a.publicAccess.certs.Status(s.Domain)
	n.CertExpiry, n.RenewalOverdue = cert.ExpiresAt, cert.RenewalOverdue
	return n
}

// PublicName returns the settings and the state of the public name, without any secrets.
func (a *Appliance) PublicName() (n api.DomainStatus, err error) {
	s, ok, err := a.publicAccess.domain.Settings()
	if err != nil || !ok {
		return n, err
	}
	n = api.DomainStatus{
		Domain: s.Domain, DNSProvider: s.Provider, DNSZone: s.Zone, DNSServer: s.NameServer, TSIGKeyName: s.TSIGKeyName, ACMEContactEmail: s.Email, CertAuthority: s.ACMEDirectoryURL,
		HostNames: a.publicAccess.domain.PrimaryHostNames(), ServesVisitors: isServingVisitors(a.cfg.Dir), HasPublicListener: a.publicAccess.proxy != nil,
		ProblemCode: string(a.publicAccess.domain.LatestReport().Problem),
	}
	cert := a.publicAccess.certs.Status(s.Domain)
	n.CertExpiry = cert.ExpiresAt
	if cert.LastErr != nil {
		n.CertError = cert.LastErr.Error()
	}
	return n, nil
}

// SetPublicName sets the circle's public name and has the DNS provider point it to the circle.
func (a *Appliance) SetPublicName(ctx context.Context, s domain.Settings) error {
	if !a.circle.IsClaimed() {
		return circle.ErrNoCircle
	}
	return a.publicAccess.domain.SetSettings(ctx, s)
}

// RemovePublicName removes the circle's public name.
func (a *Appliance) RemovePublicName(ctx context.Context) error {
	return a.publicAccess.domain.ClearSettings(ctx)
}

// passkeyConfig returns the configuration for passkey logins at the public name.
func (a *Appliance) passkeyConfig() passkey.Config {
	return passkey.Config{
		Store: a.circle, Sessions: a.accounts, Passkeys: a.accounts.NewPasskeyAuthenticator(), LanguagePrefs: a.languagePrefs, Logger: a.log,
		RelyingParty: func() (p account.RelyingParty, ok bool) {
			for i, name := range a.publicAccess.domain.HostNames() {
				if i == 0 {
					p.Domain, p.DisplayName, ok = name, a.circle.Roster().Name(), true
				}
				p.Origins = append(p.Origins, "https://"+name)
			}
			return p, ok
		},
	}
}
