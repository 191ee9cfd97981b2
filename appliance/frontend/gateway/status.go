package gateway

import (
	"context"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/facts"
	"redhen/appliance/public/domain"
)

// PublicNameStatus describes the public name for the status monitor. It returns nil if there is no
// public name.
func (g *Gateway) PublicNameStatus() *facts.PublicName {
	s, ok, err := g.DomainManager.Settings()
	if err != nil || !ok {
		return nil
	}
	n := &facts.PublicName{Domain: s.Domain, DNSProviderName: s.ProviderName(), ConfiguredAt: time.UnixMilli(s.CredentialsSetAt)}
	if r := g.DomainManager.LatestReport(); r.ProblemSince != 0 {
		n.ProblemCode, n.ProblemSince = string(r.Problem), time.UnixMilli(r.ProblemSince)
	}
	cert := g.CertManager.Status(s.Domain)
	n.CertExpiry, n.IsCertRenewalOverdue = cert.ExpiresAt, cert.RenewalOverdue
	n.CertificateAlarms = certificateAlarms(g.CertWatchStatus())
	return n
}

// PublicName returns the settings and the state of the public name, without any secrets.
func (g *Gateway) PublicName() (n api.DomainStatus, err error) {
	s, ok, err := g.DomainManager.Settings()
	if err != nil || !ok {
		return n, err
	}
	n = api.DomainStatus{
		Domain: s.Domain, DNSProvider: s.DNSProvider, DNSZone: s.Zone, DNSServer: s.NameServer, TSIGKeyName: s.TSIGKeyName, ACMEContactEmail: s.ACMEContactEmail, CertAuthority: s.ACMEDirectoryURL,
		HostNames: g.DomainManager.PrimaryHostNames(), ServesVisitors: isServingVisitors(g.cfg.Dir), HasPublicListener: g.proxy != nil,
		ProblemCode: string(g.DomainManager.LatestReport().Problem),
	}
	cert := g.CertManager.Status(s.Domain)
	n.CertExpiry = cert.ExpiresAt
	if cert.LastObtainErr != nil {
		n.CertError = cert.LastObtainErr.Error()
	}
	return n, nil
}

// SetPublicName sets the circle's public name and has the DNS provider point it to the circle.
func (g *Gateway) SetPublicName(ctx context.Context, s domain.Settings) error {
	if !g.cfg.Circle.IsClaimed() {
		return circle.ErrNoCircle
	}
	return g.DomainManager.SetSettings(ctx, s)
}

// RemovePublicName removes the circle's public name.
func (g *Gateway) RemovePublicName(ctx context.Context) error {
	return g.DomainManager.ClearSettings(ctx)
}
