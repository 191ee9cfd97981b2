package hostnames

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/domain"
	"redhen/provision/sleep"
)

const (
	pendingDomainPollInterval = 30 * time.Second // time between DNS checks of a domain that does not work yet
	certOrderDelay            = 10 * time.Second // wait after a domain first resolves before ordering its certificate, so that relays learn the name
	debounceDelay             = 2 * time.Second  // delay after a change, because changes arrive in bursts
	dnsTimeout                = 5 * time.Second  // for a DNS server to answer
)

// Run checks the DNS records of the custom domains and obtains their certificates, whenever this
// box is the one responsible for ordering certificates. It runs until ctx is done.
func (m *Manager) Run(ctx context.Context) error {
	for {
		changed, interval := m.cfg.Vault.CircleChanged(), m.cfg.DNSPollInterval
		if order, responsible := m.cfg.CertOrderTemplate(ctx); responsible {
			allWorking, err := m.reconcileAll(ctx, order)
			if err != nil && ctx.Err() == nil {
				m.cfg.Logger.Warn("cannot reconcile site domains", "err", err)
			}
			if !allWorking {
				interval = min(interval, certOrderDelay)
			}
		}
		sleep.UntilWoken(ctx, changed, interval)
		if sleep.For(ctx, debounceDelay) != nil {
			return nil
		}
	}
}

// reconcileAll checks the DNS records and the certificate of every custom domain once. order is the
// template for certificate orders. allWorking reports whether every domain is in StageWorking.
func (m *Manager) reconcileAll(ctx context.Context, order certs.Order) (allWorking bool, err error) {
	all, err := m.cfg.Sites.List()
	if err != nil {
		return false, err
	}
	err = m.recordUsedSiteNames(ctx, all)
	wanted := maintainedDomains(all, order.Domain)
	allWorking = true
	for _, d := range wanted {
		one := order
		one.Domain = d
		err = errors.Join(err, m.reconcileDomain(ctx, one, order.Domain))
		allWorking = allWorking && m.loadStatuses()[d].DomainSetupStage == StageWorking
	}
	return allWorking, errors.Join(err, m.pruneUnusedDomains(ctx, order, wanted))
}

// recordUsedSiteNames adds the current site names to the list of used names. If the list grows too
// large, the oldest names are dropped.
func (m *Manager) recordUsedSiteNames(ctx context.Context, all []site.Site) error {
	raw, err := m.cfg.Vault.Get(usedSiteNamesVaultKey)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	usedNames := string(raw)
	for _, s := range all {
		if !strings.Contains("\n"+usedNames, "\n"+s.Name+"\n") {
			usedNames += s.Name + "\n"
		}
	}
	for len(usedNames) > vault.MaxValueSize {
		_, usedNames, _ = strings.Cut(usedNames, "\n")
	}
	if usedNames == string(raw) {
		return nil
	}
	return m.cfg.Vault.Put(ctx, usedSiteNamesVaultKey, []byte(usedNames))
}

// reconcileDomain checks where a domain resolves to. It orders a certificate if the domain needs
// one and the certificate authority will be able to reach the circle.
func (m *Manager) reconcileDomain(ctx context.Context, order certs.Order, circleDomain string) error {
	d, now := order.Domain, time.Now()
	f, cert := m.loadStatuses()[d], m.cfg.Certs.CertInfo(d)
	stolen := !cert.Expires.IsZero() && cert.KeyGeneration != order.KeyGeneration
	needsCert, interval := stolen || !now.Before(cert.RenewAt), m.cfg.DNSPollInterval
	if needsCert || f.DomainSetupStage != StageWorking {
		interval = min(interval, pendingDomainPollInterval)
	}
	wait := timeFromMillis(f.NextOrderMillis).Sub(now)
	mayOrder := wait <= 0 || wait > m.maxOrderBackoff() // a wait beyond the maximum must come from a box with a wrong clock, so ignore it
	if now.Sub(m.lastDNSLookupByDomain[d]) < interval && !(f.DomainSetupStage == StageCertPending && mayOrder && now.Sub(m.lastDNSLookupByDomain[d]) >= certOrderDelay) {
		return nil
	}
	m.lastDNSLookupByDomain[d] = now
	switch stage, known := m.checkDNS(ctx, d, circleDomain); {
	case !known:
		return nil
	case stage != StageCertPending:
		if stolen && stage != StageCircleUnreachable { // a stolen box may know the certificate's key and no new one can be ordered, so delete it
			return m.cfg.Certs.DeleteCert(ctx, order)
		}
		return m.saveStatus(ctx, d, f, stage)
	case !needsCert:
		return m.saveStatus(ctx, d, storedDomainStatus{DomainSetupStage: f.DomainSetupStage, StageStartMillis: f.StageStartMillis}, StageWorking)
	case f.FailedCertOrderCount == 0 && f.DomainSetupStage != StageCertPending && f.DomainSetupStage != StageWorking:
		f.NextOrderMillis = max(f.NextOrderMillis, now.Add(certOrderDelay).UnixMilli())
		return m.saveStatus(ctx, d, f, StageCertPending)
	case !mayOrder && f.FailedCertOrderCount > 0:
		return m.saveStatus(ctx, d, f, StageCertRefused)
	case !mayOrder:
		return nil
	}
	return m.obtainCertificate(ctx, order, f)
}

// maxOrderBackoff returns the longest delay between two certificate orders for a domain, which is
// one day by default.
func (m *Manager) maxOrderBackoff() time.Duration { return 144 * m.cfg.DNSPollInterval }

// obtainCertificate orders a certificate for a domain whose stored status is f. It first stores the
// earliest time of the next order where all boxes can read it, so that the order is not repeated
// endlessly even if this box crashes during it. The delay after a failure starts at 20 minutes and
// doubles each time, because Let's Encrypt allows five failures per hour.
func (m *Manager) obtainCertificate(ctx context.Context, order certs.Order, f storedDomainStatus) error {
	f.NextOrderMillis = time.Now().Add(m.cfg.DNSPollInterval / 2).UnixMilli()
	if err := m.saveStatus(ctx, order.Domain, f, f.DomainSetupStage); err != nil {
		return err
	}
	err := m.cfg.Certs.Obtain(ctx, order)
	if err == nil {
		return m.saveStatus(ctx, order.Domain, storedDomainStatus{DomainSetupStage: f.DomainSetupStage, StageStartMillis: f.StageStartMillis}, StageWorking)
	}
	f.FailedCertOrderCount++
	f.NextOrderMillis = time.Now().Add(min(m.cfg.DNSPollInterval<<min(f.FailedCertOrderCount, 8), m.maxOrderBackoff())).UnixMilli()
	return errors.Join(err, m.saveStatus(ctx, order.Domain, f, StageCertRefused))
}

// checkDNS returns StageCertPending if all addresses of the domain name belong to the circle, and
// otherwise the stage that describes the problem. All addresses must match, because a certificate
// authority may connect to any of them. known reports whether the DNS servers answered.
func (m *Manager) checkDNS(ctx context.Context, name, circleDomain string) (stage DomainSetupStage, known bool) {
	theirs, known := m.resolve(ctx, name)
	if !known {
		return "", false
	}
	ours, known := m.resolve(ctx, circleDomain)
	t := m.cfg.PublicDomain.LatestReport().Problem
	switch {
	case !known:
		return "", false
	case len(ours) == 0 || t == domain.ProblemNoHouseReachable || t == domain.ProblemResolvesElsewhere:
		return StageCircleUnreachable, true
	case len(theirs) == 0:
		return StageNoAddress, true
	case slices.ContainsFunc(theirs, func(a netip.Addr) bool { return !slices.Contains(ours, a) }):
		return StageWrongAddress, true
	}
	return StageCertPending, true
}

// resolve returns the addresses of a name. known is false if the lookup failed for any reason other
// than that the name does not exist.
func (m *Manager) resolve(ctx context.Context, name string) (list []netip.Addr, known bool) {
	ctx, cancel := context.WithTimeout(ctx, dnsTimeout)
	defer cancel()
	list, err := m.cfg.LookupIP(ctx, name)
	for i, a := range list {
		list[i] = a.Unmap()
	}
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok {
		return nil, dnsErr.IsNotFound
	}
	return list, err == nil
}

// saveStatus stores f, with its stage set to stage, as the status of the custom domain name in the
// vault, where all boxes can read it. It does nothing if the status is unchanged.
func (m *Manager) saveStatus(ctx context.Context, name string, f storedDomainStatus, stage DomainSetupStage) error {
	if f.DomainSetupStage != stage {
		f.DomainSetupStage, f.StageStartMillis = stage, time.Now().UnixMilli()
	}
	all := m.loadStatuses()
	if all[name] == f {
		return nil
	}
	all[name] = f
	return m.storeStatuses(ctx, all)
}

func (m *Manager) storeStatuses(ctx context.Context, all map[string]storedDomainStatus) error {
	raw, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return m.cfg.Vault.Put(ctx, statusVaultKey, raw)
}

// pruneUnusedDomains deletes the certificates and statuses of the custom domains that are not in wanted.
// It keeps a certificate that is still usable and a status whose retry delay is still running, as
// long as there are not too many. Removing a domain and adding it again therefore does not cause a
// new certificate order.
func (m *Manager) pruneUnusedDomains(ctx context.Context, order certs.Order, wanted []string) (err error) {
	now, certList := time.Now(), m.cfg.Certs.ListCerts()
	for i, p := range certList {
		if !slices.Contains(wanted, p.Domain) && (p.KeyGeneration != order.KeyGeneration || now.After(p.Expires) || len(certList)-i > 2*MaxCustomDomains) {
			order.Domain = p.Domain
			err = errors.Join(err, m.cfg.Certs.DeleteCert(ctx, order))
		}
	}
	maps.DeleteFunc(m.lastDNSLookupByDomain, func(d string, _ time.Time) bool { return !slices.Contains(wanted, d) })
	all := m.loadStatuses()
	countBefore := len(all)
	maps.DeleteFunc(all, func(d string, f storedDomainStatus) bool {
		return !slices.Contains(wanted, d) && (f.NextOrderMillis < now.UnixMilli() || len(all) > 2*MaxCustomDomains)
	})
	if len(all) < countBefore {
		err = errors.Join(err, m.storeStatuses(ctx, all))
	}
	return err
}
