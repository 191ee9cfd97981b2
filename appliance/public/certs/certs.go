// Package certs holds the certificates of the circle's public name, and of its sites' domains. They are obtained
// by ACME and lie, with their keys, sealed in the circle shard: any box renews them
// under a lease, any box serves them. A box that is apart goes on with those it has.
package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/libdns/libdns"
	"go.uber.org/zap"
)

// DNSChallengeProvider puts records by which an authority sees that a name is ours.
type DNSChallengeProvider interface {
	libdns.RecordAppender
	libdns.RecordDeleter
}

// Order says which certificates are wanted, and from whom.
type Order struct {
	Domain string
	// DNSProvider proves the name by DNS, and all names below it; nil: by TLS-ALPN at our
	// own door, the name alone.
	DNSProvider  DNSChallengeProvider
	DirectoryURL string   // ACME directory; empty: Let's Encrypt
	RootCAs      string   // PEM, of an authority of one's own; empty: the machine's
	Email        string   // may be empty
	Resolvers    []string // see whether proofs have arrived; empty: the machine's
	// Fingerprint is any text that changes when the above does.
	Fingerprint string
	// KeyGeneration is for Own: any text that changes when somebody outside knows the keys.
	KeyGeneration string
}

func (o Order) hostNames() []string {
	if o.DNSProvider == nil {
		return []string{o.Domain}
	}
	return []string{o.Domain, "*." + o.Domain}
}

// Config is what Certs stands on. Vault is needed.
type Config struct {
	Vault              Vault
	RenewCheckInterval time.Duration // between two looks whether one must be renewed; 0: 10 minutes
	Logger             *slog.Logger  // nil: none
}

// Manager obtains, renews and serves. It is safe for concurrent use.
type Manager struct {
	cfg           Config
	log           *zap.Logger
	storage       *vaultStorage
	customDomains *CustomDomainCerts

	mu           sync.Mutex // guards what follows
	order        Order
	magicConfig  *certmagic.Config // nil without an order
	cache        *certmagic.Cache
	cancel       context.CancelFunc // of what obtains
	lastErr      error              // the last one
	failingSince time.Time          // of it
}

// New returns Certs without an order.
func New(cfg Config) (*Manager, error) {
	if cfg.Vault == nil {
		return nil, errors.New("certs: vault is required")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.RenewCheckInterval == 0 {
		cfg.RenewCheckInterval = certmagic.DefaultRenewCheckInterval
	}
	return &Manager{cfg: cfg, log: newZapLogger(cfg.Logger), storage: newVaultStorage(cfg.Vault), customDomains: &CustomDomainCerts{cfg: cfg, parsedCerts: map[string]*customCert{}}}, nil
}

// SetOrder has the certificates of an order obtained, renewed and served from now on; those
// of an earlier one no more. An empty order ends all. ctx is the life of what it begins.
func (c *Manager) SetOrder(ctx context.Context, o Order) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o.Domain == c.order.Domain && o.Fingerprint == c.order.Fingerprint {
		return nil
	}
	c.stopLocked()
	if o.Domain == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	magic, cache, err := c.newMagicConfig(o)
	if err == nil {
		err = magic.ManageAsync(ctx, o.hostNames())
	}
	if err != nil {
		cancel()
		if cache != nil {
			cache.Stop()
		}
		return fmt.Errorf("certs: %w", err)
	}
	c.order, c.magicConfig, c.cache, c.cancel = o, magic, cache, cancel
	return nil
}

// stopLocked ends the order. mu is held.
func (c *Manager) stopLocked() {
	if c.magicConfig == nil {
		return
	}
	c.cancel()
	c.cache.Stop()
	c.order, c.magicConfig, c.cache, c.lastErr = Order{}, nil, nil, nil
}

// Close ends all.
func (c *Manager) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopLocked()
}

// newMagicConfig makes what manages the certificates of an order.
func (c *Manager) newMagicConfig(o Order) (*certmagic.Config, *certmagic.Cache, error) {
	var roots *x509.CertPool
	if o.RootCAs != "" {
		roots = x509.NewCertPool()
		if !roots.AppendCertsFromPEM([]byte(o.RootCAs)) {
			return nil, nil, errors.New("no certificate of the authority")
		}
	}
	var configRef atomic.Pointer[certmagic.Config]
	cache := certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert:   func(certmagic.Certificate) (*certmagic.Config, error) { return configRef.Load(), nil },
		RenewCheckInterval: c.cfg.RenewCheckInterval, Logger: c.log,
	})
	magic := certmagic.New(cache, certmagic.Config{
		Storage: c.storage, Logger: c.log, OnEvent: c.handleEvent, OCSP: certmagic.OCSPConfig{DisableStapling: true},
	})
	template := certmagic.ACMEIssuer{
		CA: o.DirectoryURL, Email: o.Email, Agreed: true, TrustedRoots: roots, Logger: c.log, DisableHTTPChallenge: true,
	}
	if template.CA == "" {
		template.CA = certmagic.LetsEncryptProductionCA
	}
	if o.DNSProvider != nil {
		template.DisableTLSALPNChallenge = true
		template.DNS01Solver = &certmagic.DNS01Solver{DNSManager: certmagic.DNSManager{
			DNSProvider: o.DNSProvider, Resolvers: o.Resolvers, TTL: time.Minute, Logger: c.log,
		}}
	}
	magic.Issuers = []certmagic.Issuer{certmagic.NewACMEIssuer(magic, template)}
	configRef.Store(magic)
	return magic, cache, nil
}

// handleEvent remembers what went wrong last.
func (c *Manager) handleEvent(_ context.Context, event string, data map[string]any) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch event {
	case "cert_obtained":
		c.lastErr = nil
		c.cfg.Logger.Info("certificate obtained", "name", data["identifier"], "renewal", data["renewal"])
	case "cert_failed":
		err, _ := data["error"].(error)
		if c.lastErr == nil {
			c.failingSince = time.Now()
		}
		c.lastErr = err
		c.cfg.Logger.Warn("certificate not obtained", "name", data["identifier"], "err", err)
	}
	return nil
}

// TLSConfig is how connections for the public names are answered.
func (c *Manager) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1", "acme-tls/1"},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if cert, err := c.customDomains.getCertificate(hello); cert != nil || err != nil {
				return cert, err
			}
			c.mu.Lock()
			magic := c.magicConfig
			c.mu.Unlock()
			if magic == nil {
				return nil, errors.New("certs: this box serves no public name")
			}
			return magic.GetCertificateWithContext(hello.Context(), hello)
		},
	}
}

// CertStatus is what this box has for a name.
type CertStatus struct {
	Expires        time.Time // zero: no certificate
	RenewalOverdue bool      // it should have been renewed some time ago
	// LastErr says why none was obtained; nil: nothing went wrong, here.
	LastErr      error
	FailingSince time.Time // of Trouble
}

// Status tells of the certificate for a name.
func (c *Manager) Status(name string) (h CertStatus) {
	c.mu.Lock()
	cache, lastErr, failingSince := c.cache, c.lastErr, c.failingSince
	c.mu.Unlock()
	if lastErr != nil {
		h.LastErr, h.FailingSince = lastErr, failingSince
	}
	if cache == nil {
		return h
	}
	for _, cert := range cache.AllMatchingCertificates(name) {
		if leaf := cert.Leaf; leaf != nil && leaf.NotAfter.After(h.Expires) && slices.ContainsFunc(cert.Names, func(n string) bool { return certmagic.MatchWildcard(name, n) }) {
			h.Expires = leaf.NotAfter
			h.RenewalOverdue = time.Until(leaf.NotAfter) < leaf.NotAfter.Sub(leaf.NotBefore)/6 // it is renewed at a third
		}
	}
	return h
}

// HasValidCert reports whether this box can answer for a name now.
func (c *Manager) HasValidCert(name string) bool { return time.Now().Before(c.Status(name).Expires) }
