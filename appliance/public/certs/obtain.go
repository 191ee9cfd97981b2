package certs

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

const obtainWithin = 2 * time.Minute

// ownAccountAt is the account by which own domains are ordered.
type ownAccountAt struct {
	Authority string `json:"authority"`
	Location  string `json:"location"`
	Key       string `json:"key"` // PEM
	Era       string `json:"era,omitempty"`
}

func (o *Own) client(order Order) *acmez.Client {
	line := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{}, DisableKeepAlives: true}
	if order.Roots != "" {
		line.TLSClientConfig.RootCAs = x509.NewCertPool()
		line.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(order.Roots)) // without any, no authority is believed
	}
	return &acmez.Client{
		Client: &acme.Client{
			Directory: cmp.Or(order.Authority, certmagic.LetsEncryptProductionCA), HTTPClient: &http.Client{Transport: line, Timeout: closeWithin},
			Logger: slog.New(slog.DiscardHandler),
		},
		ChallengeSolvers: map[string]acmez.Solver{acme.ChallengeTypeTLSALPN01: proofs{o.cfg.Vault}},
	}
}

// Obtain orders a certificate with a fresh key for the Domain of an order, and gives it to all boxes. One box at a time
// may call it. What it replaces is revoked if that is of another Era.
func (o *Own) Obtain(ctx context.Context, order Order) error {
	ctx, done := context.WithTimeout(ctx, obtainWithin)
	defer done()
	name := ownName(ownCerts, order.Domain)
	old := o.read(name)
	c, err := o.order(ctx, order)
	if err == nil {
		err = o.put(ctx, name, c)
	}
	if err != nil {
		return fmt.Errorf("certs: obtain %s: %w", order.Domain, err)
	}
	o.cfg.Logger.Info("certificate obtained", "name", order.Domain, "renewal", old != nil)
	o.revoke(ctx, order, old)
	return nil
}

func (o *Own) order(ctx context.Context, order Order) (c ownCert, err error) {
	client := o.client(order)
	account, err := o.account(ctx, client, order)
	if err != nil {
		return c, err
	}
	key, text, err := newKey()
	if err != nil {
		return c, err
	}
	chains, err := client.ObtainCertificateForSANs(ctx, account, key, []string{order.Domain})
	if p, ok := errors.AsType[acme.Problem](err); ok && (p.Type == acme.ProblemTypeAccountDoesNotExist || p.Type == acme.ProblemTypeUnauthorized && p.Status == http.StatusUnauthorized) {
		err = errors.Join(err, o.cfg.Vault.Delete(ctx, ownAccount)) // the next order makes another
	}
	if err != nil {
		return c, err
	}
	if len(chains) == 0 {
		return c, errors.New("the authority sent none")
	}
	_, err = tls.X509KeyPair(chains[0].ChainPEM, text)
	return ownCert{Domain: order.Domain, Chain: string(chains[0].ChainPEM), Key: string(text), Era: order.Era}, err
}

func newKey() (key crypto.Signer, text []byte, err error) {
	if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err == nil {
		text, err = certmagic.PEMEncodePrivateKey(key)
	}
	return key, text, err
}

func (o *Own) put(ctx context.Context, name string, v any) error {
	raw, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return o.cfg.Vault.Put(ctx, name, raw)
}

// account returns the one that is kept, or makes one.
func (o *Own) account(ctx context.Context, client *acmez.Client, order Order) (acme.Account, error) {
	account, err := o.keptAccount(ctx, order)
	if err != nil || account.Location != "" {
		return account, err
	}
	key, text, err := newKey()
	if err != nil {
		return account, err
	}
	account = acme.Account{PrivateKey: key, TermsOfServiceAgreed: true}
	if order.Email != "" {
		account.Contact = []string{"mailto:" + order.Email}
	}
	if account, err = client.NewAccount(ctx, account); err != nil {
		return account, err
	}
	return account, o.put(ctx, ownAccount, ownAccountAt{order.Authority, account.Location, string(text), order.Era})
}

// keptAccount is zero when none is good for an order. One of another Era is closed: see closeAccounts for why.
func (o *Own) keptAccount(ctx context.Context, order Order) (acme.Account, error) {
	var kept ownAccountAt
	raw, err := o.cfg.Vault.Get(ownAccount)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return acme.Account{}, err
	}
	if json.Unmarshal(raw, &kept) != nil || kept.Authority != order.Authority {
		return acme.Account{}, nil
	}
	key, err := certmagic.PEMDecodePrivateKey([]byte(kept.Key))
	if err != nil {
		return acme.Account{}, nil
	}
	account := acme.Account{Status: acme.StatusValid, Location: kept.Location, PrivateKey: key}
	if kept.Era == order.Era {
		return account, nil
	}
	account.Status = acme.StatusDeactivated
	if _, err := o.client(order).UpdateAccount(ctx, account); err != nil {
		o.cfg.Logger.Warn("old account at the authority not closed", "err", err)
	}
	return acme.Account{}, o.cfg.Vault.Delete(ctx, ownAccount)
}

// revoke has the authority withdraw a certificate of another Era, by its own key.
func (o *Own) revoke(ctx context.Context, order Order, c *ownCert) {
	if c == nil || c.Era == order.Era {
		return
	}
	key, _ := c.pair.PrivateKey.(crypto.Signer) // all keys of package tls are
	if err := o.client(order).RevokeCertificate(ctx, acme.Account{}, c.pair.Leaf, key, acme.ReasonKeyCompromise); err != nil {
		o.cfg.Logger.Warn("old certificate not revoked", "name", c.Domain, "err", err)
	}
}

// Discard forgets the certificate for the Domain of an order. If it is of another Era, it is revoked, and the account closed.
func (o *Own) Discard(ctx context.Context, order Order) error {
	ctx, done := context.WithTimeout(ctx, obtainWithin)
	defer done()
	name := ownName(ownCerts, order.Domain)
	o.revoke(ctx, order, o.read(name))
	_, err := o.keptAccount(ctx, order)
	return errors.Join(err, o.cfg.Vault.Delete(ctx, name))
}
