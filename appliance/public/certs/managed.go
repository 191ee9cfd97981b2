package certs

import (
	"cmp"
	"context"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"

	"redhen/provision/sleep"
)

// managedDomain holds the certmagic instance that obtains, renews and serves the certificates of
// one [Order].
type managedDomain struct {
	manager *Manager
	order   Order
	magic   *certmagic.Config
	cache   *certmagic.Cache
	issuer  *certmagic.ACMEIssuer
	cancel  context.CancelFunc // aborts the orders in progress

	prepareMu sync.Mutex // serializes prepareOrder, so that its callers do not poll for each other's lease

	mu            sync.Mutex // guards the fields below
	lastObtainErr error      // latest failure to obtain a certificate
	failingSince  time.Time  // when attempts to obtain a certificate began to fail
	caaRetryAt    time.Time  // after a failure, the CAA records are left alone until this time or the next order
}

// startDomain starts to manage the certificates of an order in the background.
func (m *Manager) startDomain(ctx context.Context, o Order) (*managedDomain, error) {
	ctx, cancel := context.WithCancel(ctx)
	d, err := m.newManagedDomain(ctx, o)
	if err != nil {
		cancel()
		return nil, fmt.Errorf("certs: %s: %w", o.Domain, err)
	}
	d.cancel = cancel
	if err := d.magic.ManageAsync(ctx, o.hostNames()); err != nil {
		d.stop()
		return nil, fmt.Errorf("certs: %s: %w", o.Domain, err)
	}
	return d, nil
}

func (d *managedDomain) stop() {
	d.cancel()
	d.cache.Stop()
}

// newManagedDomain configures certmagic for an order.
func (m *Manager) newManagedDomain(ctx context.Context, o Order) (*managedDomain, error) {
	template, err := m.issuerTemplate(o)
	if err != nil {
		return nil, err
	}
	d := &managedDomain{manager: m, order: o}
	var configRef atomic.Pointer[certmagic.Config]
	d.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert:   func(certmagic.Certificate) (*certmagic.Config, error) { return configRef.Load(), nil },
		RenewCheckInterval: m.cfg.RenewCheckInterval, Logger: m.log,
	})
	d.magic = certmagic.New(d.cache, certmagic.Config{
		Storage: m.storage, Logger: m.log, OnEvent: d.handleEvent, OCSP: certmagic.OCSPConfig{DisableStapling: true},
		KeySource: keyGeneratorFunc(func() (crypto.PrivateKey, error) {
			key, _, err := m.generateCertKey(ctx)
			return key, err
		}),
	})
	d.issuer = certmagic.NewACMEIssuer(d.magic, template)
	// By default certmagic repeats a failed order at the staging CA of Let's Encrypt until it
	// succeeds there. It never would, because the CAA records do not name the staging account.
	d.issuer.TestCA = ""
	d.magic.Issuers = []certmagic.Issuer{d.issuer}
	configRef.Store(d.magic)
	return d, nil
}

// keyGeneratorFunc adapts a function to certmagic.KeyGenerator.
type keyGeneratorFunc func() (crypto.PrivateKey, error)

func (f keyGeneratorFunc) GenerateKey() (crypto.PrivateKey, error) { return f() }

// issuerTemplate selects the CA and the challenge type for an order.
func (m *Manager) issuerTemplate(o Order) (certmagic.ACMEIssuer, error) {
	template := certmagic.ACMEIssuer{
		CA: cmp.Or(o.DirectoryURL, certmagic.LetsEncryptProductionCA), Email: o.Email, Agreed: true, Logger: m.log,
		DisableHTTPChallenge: true, DisableTLSALPNChallenge: o.DNSProvider != nil,
	}
	if o.RootCAs != "" {
		template.TrustedRoots = x509.NewCertPool()
		if !template.TrustedRoots.AppendCertsFromPEM([]byte(o.RootCAs)) {
			return template, errors.New("no valid root CA certificate")
		}
	}
	switch {
	case o.DNSProvider == nil:
	case o.IsRelayZone:
		template.DNS01Solver = &relaySolver{order: o, vault: m.cfg.Vault}
	default:
		// The TTL is short so that the CA's resolver does not answer the wildcard's challenge with
		// the cached value of the name's challenge. The deSEC client raises it to deSEC's minimum.
		template.DNS01Solver = &certmagic.DNS01Solver{DNSManager: certmagic.DNSManager{
			DNSProvider: o.DNSProvider, Resolvers: o.Resolvers, TTL: time.Second, Logger: m.log,
		}}
	}
	return template, nil
}

// handleEvent prepares each of certmagic's orders and records its result. An error aborts the order.
func (d *managedDomain) handleEvent(ctx context.Context, event string, data map[string]any) error {
	log := d.manager.cfg.Logger.With("name", data["identifier"])
	switch event {
	case "cert_obtaining":
		if data["identifier"] != d.order.Domain {
			d.waitForMainCert(ctx)
		}
		if err := d.prepareOrder(ctx); err != nil {
			d.recordResult(err)
			log.Warn("certificate not obtained", "err", err)
			return err
		}
	case "cert_obtained":
		d.recordResult(nil)
		log.Info("certificate obtained", "renewal", data["renewal"])
	case "cert_failed":
		err, _ := data["error"].(error)
		d.recordResult(err)
		log.Warn("certificate not obtained", "err", err)
	}
	return nil
}

// waitForMainCert delays the wildcard's order until the name itself has a certificate, for at most
// a minute. Both orders use the same TXT record name, so a DNS cache can make the second one fail.
// Users are waiting for the name itself.
func (d *managedDomain) waitForMainCert(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for d.manager.loadStoredCert(ctx, d.magic, d.order.Domain) == nil {
		if sleep.For(ctx, 200*time.Millisecond) != nil {
			return
		}
	}
}

// recordResult records the result of an attempt to obtain a certificate.
func (d *managedDomain) recordResult(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		d.failingSince = time.Time{}
	} else if d.lastObtainErr == nil {
		d.failingSince = time.Now()
	}
	d.lastObtainErr = err
}

func (d *managedDomain) lastFailure() (since time.Time, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failingSince, d.lastObtainErr
}
