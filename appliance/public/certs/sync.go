package certs

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
)

// Run loads the certificates that other boxes obtain, as soon as they are replicated to this box.
// On the leader it also keeps the CAA records and the list of keys current. It returns when ctx is
// done.
func (m *Manager) Run(ctx context.Context) error {
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { m.maintainCAAAndKeys(ctx) })
	for {
		changed := m.cfg.Vault.CircleChanged()
		for _, d := range m.managedDomains() {
			m.reloadFromStorage(ctx, d)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
		select { // changes come in bursts, so wait before reloading
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
}

// reloadFromStorage replaces the cached certificates with the stored ones wherever they differ.
func (m *Manager) reloadFromStorage(ctx context.Context, d *managedDomain) {
	magic, cache := d.magic, d.cache
	for _, name := range d.order.hostNames() {
		stored := m.loadStoredCert(ctx, magic, name)
		if stored == nil {
			continue
		}
		var old []string
		known := false
		for _, cert := range cache.AllMatchingCertificates(name) {
			switch {
			case len(cert.Names) != 1 || cert.Names[0] != name || len(cert.Certificate.Certificate) == 0:
			case bytes.Equal(cert.Certificate.Certificate[0], stored.leafDER):
				known = true
			default:
				old = append(old, cert.Hash())
			}
		}
		if !known {
			if _, err := magic.CacheManagedCertificate(ctx, name); err != nil {
				m.cfg.Logger.Debug("cannot load a certificate obtained by another box", "name", name, "err", err)
				continue
			}
			m.cfg.Logger.Info("loaded a certificate obtained by another box", "name", name)
			d.recordResult(nil)
		}
		cache.Remove(old)
	}
}

// storedCert is a certificate as it is stored in the vault.
type storedCert struct {
	chainPEM []byte
	leafDER  []byte // DER encoding
}

// loadStoredCert returns the stored certificate for a host name, or nil if there is none or its
// files are incomplete.
func (m *Manager) loadStoredCert(ctx context.Context, magic *certmagic.Config, name string) *storedCert {
	issuer := magic.Issuers[0].IssuerKey()
	raw, err := m.storage.Load(ctx, certmagic.StorageKeys.SiteCert(issuer, name))
	if err != nil {
		return nil
	}
	if !m.storage.Exists(ctx, certmagic.StorageKeys.SitePrivateKey(issuer, name)) ||
		!m.storage.Exists(ctx, certmagic.StorageKeys.SiteMeta(issuer, name)) {
		return nil // the certificate is still being written
	}
	block, _ := pem.Decode(raw)
	if block == nil {
		return nil
	}
	return &storedCert{raw, block.Bytes}
}

// RotateKeys obtains new certificates with new keys and revokes the old ones, because someone else
// may have the keys. Visitors are served the old certificates until the new ones arrive. The ACME
// accounts are deactivated too, after which [Manager.Run] registers new ones and rewrites the CAA
// records.
func (m *Manager) RotateKeys(ctx context.Context) (errs error) {
	domains := m.managedDomains()
	for i, d := range domains {
		for _, name := range d.order.hostNames() {
			errs = errors.Join(errs, m.rotateKey(ctx, d, name, i > 0))
		}
		m.reloadFromStorage(ctx, d)
		if errs != nil {
			return errs
		}
	}
	for _, d := range domains {
		errs = errors.Join(errs, m.deactivateAccounts(ctx, d.issuer))
	}
	return errs
}

// rotateKey replaces and revokes one certificate. The DNS provider of a former name may be gone for
// good, which must not hold up the rotation, so its certificate is revoked even if it cannot be
// replaced.
func (m *Manager) rotateKey(ctx context.Context, d *managedDomain, name string, isFormerName bool) error {
	old := m.loadStoredCert(ctx, d.magic, name)
	if old == nil {
		return nil // the certificate is still being obtained
	}
	// The order must not name the certificate that it replaces (RFC 9773). A CA refuses that if the
	// certificate belongs to an account that an earlier rotation has deactivated.
	magic := *d.magic
	magic.DisableARI = true
	if isFormerName {
		renewCtx, cancel := context.WithTimeout(ctx, 2*obtainTimeout)
		defer cancel()
		if err := magic.RenewCertSync(renewCtx, name, true); err != nil {
			m.cfg.Logger.Warn("cannot replace the certificate of a former name", "name", name, "err", err)
		}
	} else if err := magic.RenewCertSync(ctx, name, true); err != nil {
		return err
	}
	if err := d.issuer.Revoke(ctx, certmagic.CertificateResource{CertificatePEM: old.chainPEM}, acme.ReasonKeyCompromise); err != nil {
		m.cfg.Logger.Warn("old certificate not revoked", "name", name, "err", err)
	}
	return nil
}
