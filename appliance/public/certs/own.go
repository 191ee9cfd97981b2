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
	ownAccount = "own/account"
	ownCerts   = "own/cert"
	ownProofs  = "own/proof"
)

func ownName(folder, domain string) string {
	sum := sha256.Sum256([]byte(domain))
	return fmt.Sprintf("%s/%x", folder, sum[:16])
}

// Own holds the certificates of the sites' own domains. It orders nothing by itself, and nothing
// for a visitor: only Obtain does. It is safe for concurrent use.
type Own struct {
	cfg Config

	mu     sync.Mutex // guards parsed
	parsed map[string]*ownCert
}

// ownCert is a certificate and its key, in one entry of the vault: no box sees one without the other.
type ownCert struct {
	Domain string `json:"domain"`
	Chain  string `json:"chain"` // PEM
	Key    string `json:"key"`   // PEM
	Era    string `json:"era,omitempty"`

	raw  []byte
	pair tls.Certificate
}

// Own returns those of the circle.
func (c *Certs) Own() *Own { return c.own }

// read returns an entry, nil when there is none that this box can use.
func (o *Own) read(name string) *ownCert {
	raw, err := o.cfg.Vault.Get(name)
	o.mu.Lock()
	defer o.mu.Unlock()
	if c := o.parsed[name]; err == nil && c != nil && bytes.Equal(c.raw, raw) {
		return c
	}
	delete(o.parsed, name)
	c := &ownCert{raw: raw}
	if err != nil || json.Unmarshal(raw, c) != nil {
		return nil
	}
	if c.pair, err = tls.X509KeyPair([]byte(c.Chain), []byte(c.Key)); err != nil {
		return nil
	}
	o.parsed[name] = c
	return c
}

// Paper tells of the certificate of a domain.
type Paper struct {
	Domain string
	// Ends is zero when there is none. It is to be renewed from Due on.
	Ends, Due time.Time
	Era       string // of the Order by which it came
}

func (c *ownCert) paper() Paper {
	if c == nil {
		return Paper{}
	}
	leaf := c.pair.Leaf
	return Paper{c.Domain, leaf.NotAfter, leaf.NotAfter.Add(-leaf.NotAfter.Sub(leaf.NotBefore) / 3), c.Era}
}

// Paper tells of that of one domain.
func (o *Own) Paper(domain string) Paper { return o.read(ownName(ownCerts, domain)).paper() }

// Papers tells of all.
func (o *Own) Papers() (list []Paper) {
	names, _ := o.cfg.Vault.Names(ownCerts) // a vault that cannot be read has none
	for _, name := range names {
		if c := o.read(name); c != nil {
			list = append(list, c.paper())
		}
	}
	return list
}

// Proves reports whether this box has what an authority looks for at a domain just now.
func (o *Own) Proves(domain string) bool {
	_, _, err := o.cfg.Vault.Stat(ownName(ownProofs, domain))
	return err == nil
}

// answer returns what a client gets; nil: it asks for no own domain.
func (o *Own) answer(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	domain := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	if !slices.Equal(hello.SupportedProtos, []string{acmez.ACMETLS1Protocol}) {
		if c := o.read(ownName(ownCerts, domain)); c != nil && time.Now().Before(c.pair.Leaf.NotAfter) {
			return &c.pair, nil
		}
		return nil, nil
	}
	proof, err := o.cfg.Vault.Get(ownName(ownProofs, domain))
	if err != nil {
		return nil, nil
	}
	return acmez.TLSALPN01ChallengeCert(acme.Challenge{Identifier: acme.Identifier{Type: "dns", Value: domain}, KeyAuthorization: string(proof)})
}

// proofs lays the answer to a challenge (RFC 8737) into the vault: the authority may come to any house.
type proofs struct{ vault Vault }

// spreads is how long the boxes may take to hear of a proof. A door tries the next if one has not.
const spreads = 2 * time.Second

// Present implements acmez.Solver.
func (p proofs) Present(ctx context.Context, c acme.Challenge) error {
	if err := p.vault.Put(ctx, ownName(ownProofs, c.Identifier.Value), []byte(c.KeyAuthorization)); err != nil {
		return err
	}
	select {
	case <-time.After(spreads):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// CleanUp implements acmez.Solver. It takes along what a box left that burnt while it ordered.
func (p proofs) CleanUp(ctx context.Context, _ acme.Challenge) error {
	ctx, done := context.WithTimeout(context.WithoutCancel(ctx), spreads)
	defer done()
	return p.vault.Delete(ctx, ownProofs)
}
