package certs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// Where Own has its things in the vault. A hash of the domain follows the folders.
const (
	customAccountEntry  = "own/account"
	customCertsDir      = "own/cert"
	customChallengesDir = "own/proof"
)

func domainEntryName(folder, domain string) string {
	sum := sha256.Sum256([]byte(domain))
	return fmt.Sprintf("%s/%x", folder, sum[:16])
}

// CustomDomainCerts holds the certificates of the sites' own domains. It orders nothing by itself, and nothing
// for a visitor: only Obtain does. It is safe for concurrent use.
type CustomDomainCerts struct {
	cfg Config

	mu          sync.Mutex // guards parsed
	parsedCerts map[string]*customCert
}

// customCert is a certificate and its key, in one entry of the vault: no box sees one without the other.
type customCert struct {
	Domain        string `json:"domain"`
	ChainPEM      string `json:"chain"` // PEM
	KeyPEM        string `json:"key"`   // PEM
	KeyGeneration string `json:"era,omitempty"`

	rawJSON []byte
	keyPair tls.Certificate
}

// CustomDomains returns those of the circle.
func (c *Manager) CustomDomains() *CustomDomainCerts { return c.customDomains }

// loadCert returns an entry, nil when there is none that this box can use.
func (o *CustomDomainCerts) loadCert(name string) *customCert {
	raw, err := o.cfg.Vault.Get(name)
	o.mu.Lock()
	defer o.mu.Unlock()
	if c := o.parsedCerts[name]; err == nil && c != nil && bytes.Equal(c.rawJSON, raw) {
		return c
	}
	delete(o.parsedCerts, name)
	c := &customCert{rawJSON: raw}
	if err != nil || json.Unmarshal(raw, c) != nil {
		return nil
	}
	if c.keyPair, err = tls.X509KeyPair([]byte(c.ChainPEM), []byte(c.KeyPEM)); err != nil {
		return nil
	}
	o.parsedCerts[name] = c
	return c
}

// CertInfo tells of the certificate of a domain.
type CertInfo struct {
	Domain string
	// Expires is zero when there is none. It is to be renewed from Due on.
	Expires, RenewAt time.Time
	KeyGeneration    string // of the Order by which it came
}

func (c *customCert) info() CertInfo {
	if c == nil {
		return CertInfo{}
	}
	leaf := c.keyPair.Leaf
	return CertInfo{c.Domain, leaf.NotAfter, leaf.NotAfter.Add(-leaf.NotAfter.Sub(leaf.NotBefore) / 3), c.KeyGeneration}
}

// CertInfo tells of that of one domain.
func (o *CustomDomainCerts) CertInfo(domain string) CertInfo {
	return o.loadCert(domainEntryName(customCertsDir, domain)).info()
}

// ListCerts tells of all.
func (o *CustomDomainCerts) ListCerts() (list []CertInfo) {
	names, _ := o.cfg.Vault.Names(customCertsDir) // a vault that cannot be read has none
	for _, name := range names {
		if c := o.loadCert(name); c != nil {
			list = append(list, c.info())
		}
	}
	return list
}

// HasChallenge reports whether this box has what an authority looks for at a domain just now.
func (o *CustomDomainCerts) HasChallenge(domain string) bool {
	_, _, err := o.cfg.Vault.Stat(domainEntryName(customChallengesDir, domain))
	return err == nil
}

// getCertificate returns what a client gets; nil: it asks for no own domain.
func (o *CustomDomainCerts) getCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	domain := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	if !slices.Equal(hello.SupportedProtos, []string{acmez.ACMETLS1Protocol}) {
		if c := o.loadCert(domainEntryName(customCertsDir, domain)); c != nil && time.Now().Before(c.keyPair.Leaf.NotAfter) {
			return &c.keyPair, nil
		}
		return nil, nil
	}
	keyAuth, err := o.cfg.Vault.Get(domainEntryName(customChallengesDir, domain))
	if err != nil {
		return nil, nil
	}
	return acmez.TLSALPN01ChallengeCert(acme.Challenge{Identifier: acme.Identifier{Type: "dns", Value: domain}, KeyAuthorization: string(keyAuth)})
}

// vaultALPNSolver lays the answer to a challenge (RFC 8737) into the vault: the authority may come to any house.
type vaultALPNSolver struct{ vault Vault }

// challengePropagationDelay is how long the boxes may take to hear of a proof. A door tries the next if one has not.
const challengePropagationDelay = 2 * time.Second

// Present implements acmez.Solver.
func (p vaultALPNSolver) Present(ctx context.Context, c acme.Challenge) error {
	if err := p.vault.Put(ctx, domainEntryName(customChallengesDir, c.Identifier.Value), []byte(c.KeyAuthorization)); err != nil {
		return err
	}
	select {
	case <-time.After(challengePropagationDelay):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// CleanUp implements acmez.Solver. It takes along what a box left that burnt while it ordered.
func (p vaultALPNSolver) CleanUp(ctx context.Context, _ acme.Challenge) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), challengePropagationDelay)
	defer cancel()
	return p.vault.Delete(ctx, customChallengesDir)
}
