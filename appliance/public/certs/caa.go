package certs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/provision/sleep"
)

// CAAWriter maintains the CAA records of one domain (RFC 8659). The records allow only the circle's
// own ACME accounts to order certificates (RFC 8657), so that receiving the domain's traffic, as a
// relay does, is not enough to get one.
type CAAWriter interface {
	// SetCAA replaces the records with one for each account at the CA that issuer identifies.
	SetCAA(ctx context.Context, issuer string, accountURLs []string) error
	// WrittenCAA returns the values that any box wrote last, in the form "ISSUER; accounturi=URL".
	WrittenCAA() []string
}

// prepareOrder writes the CAA records before an order. Outside a relay's zone a failure does not
// prevent the order, because the DNS credentials may be restricted to other record types.
func (d *managedDomain) prepareOrder(ctx context.Context) error {
	if d.order.CAA == nil || !d.manager.cfg.SupportsCAA() {
		return nil
	}
	d.prepareMu.Lock()
	defer d.prepareMu.Unlock()
	accountURLs, err := d.authorizedAccounts(ctx)
	if err != nil {
		return err
	}
	if d.order.IsRelayZone {
		return retryRelayRequest(ctx, func(ctx context.Context) error { return d.writeCAA(ctx, accountURLs) })
	}
	if err := d.writeCAA(ctx, accountURLs); err != nil {
		d.manager.cfg.Logger.Warn("cannot write CAA records", "name", d.order.Domain, "err", err)
	}
	return nil
}

// authorizedAccounts returns the sorted URLs of the circle's accounts at the domain's CA, and
// registers those that are missing. The account for custom domains is included before any site has
// one, because the CA's resolver may cache the CAA records.
func (d *managedDomain) authorizedAccounts(ctx context.Context) (urls []string, err error) {
	m := d.manager
	client := m.customDomains.newACMEClient(d.order)
	if err := d.ensureAccount(ctx, client); err != nil {
		return nil, fmt.Errorf("register ACME account: %w", err)
	}
	accounts, err := d.storedAccounts(ctx)
	if err != nil {
		return nil, err
	}
	// Custom domains use only the CA of the current name.
	if all := m.managedDomains(); len(all) > 0 && all[0].issuer.CA == d.issuer.CA {
		order := all[0].order
		if order.KeyGeneration, err = m.cfg.KeyGeneration(); err != nil {
			return nil, err
		}
		account, err := m.customDomains.loadOrCreateAccount(ctx, client, order)
		if err != nil {
			return nil, fmt.Errorf("register ACME account for custom domains: %w", err)
		}
		accounts = append(accounts, account)
	}
	for _, account := range accounts {
		urls = append(urls, account.Location)
	}
	slices.Sort(urls)
	return urls, nil
}

// writeCAA authorizes the given accounts. It writes nothing for a CA whose directory does not say
// by which name it recognizes itself in CAA records (RFC 8555 §7.1.1), such as many private CAs.
func (d *managedDomain) writeCAA(ctx context.Context, accountURLs []string) error {
	ctx, cancel := context.WithTimeout(ctx, acmeRequestTimeout)
	defer cancel()
	directory, err := d.manager.customDomains.newACMEClient(d.order).GetDirectory(ctx)
	if err != nil || directory.Meta == nil || len(directory.Meta.CAAIdentities) == 0 {
		return err
	}
	return d.order.CAA.SetCAA(ctx, directory.Meta.CAAIdentities[0], accountURLs)
}

// maintainCAAAndKeys handles, on the leader, the changes that happen without an order: the last box
// has been updated to a release with CAA, or a key rotation has deactivated the ACME accounts.
func (m *Manager) maintainCAAAndKeys(ctx context.Context) {
	for {
		changed := m.cfg.Vault.CircleChanged()
		if sleep.For(ctx, 2*time.Second) != nil { // changes come in bursts
			return
		}
		if len(m.managedDomains()) > 0 && m.cfg.SupportsCAA() && m.cfg.IsLeader(ctx) {
			if err := m.recordKeys(ctx, m.storedKeyHashes(ctx)...); err != nil && ctx.Err() == nil {
				m.cfg.Logger.Warn("cannot record certificate keys", "err", err)
			}
			m.updateOutdatedCAA(ctx)
		}
		sleep.UntilWoken(ctx, changed, m.cfg.RenewCheckInterval)
	}
}

// updateOutdatedCAA rewrites the CAA records that do not name exactly the circle's accounts. It
// skips a domain without a certificate, whose pending order writes the records.
func (m *Manager) updateOutdatedCAA(ctx context.Context) {
	for _, d := range m.managedDomains() {
		d.mu.Lock()
		isDue := !time.Now().Before(d.caaRetryAt)
		d.mu.Unlock()
		if !isDue || d.order.CAA == nil || !m.cfg.SupportsCAA() || !m.HasValidCert(d.order.Domain) {
			continue
		}
		accountURLs, err := d.authorizedAccounts(ctx)
		if err == nil && !slices.Equal(accountURLs, accountsInCAA(d.order.CAA.WrittenCAA())) {
			err = d.writeCAA(ctx, accountURLs)
		}
		if err != nil && ctx.Err() == nil {
			m.cfg.Logger.Warn("cannot write CAA records", "name", d.order.Domain, "err", err)
			d.mu.Lock()
			d.caaRetryAt = time.Now().Add(m.cfg.RenewCheckInterval)
			d.mu.Unlock()
		}
	}
}

// accountsInCAA returns the sorted account URLs in the result of [CAAWriter.WrittenCAA].
func accountsInCAA(values []string) (urls []string) {
	for _, value := range values {
		_, url, _ := strings.Cut(value, "accounturi=")
		urls = append(urls, url)
	}
	slices.Sort(urls)
	return urls
}
