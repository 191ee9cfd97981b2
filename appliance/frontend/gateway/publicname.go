package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"strconv"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/public/certs"
)

// maintainPublicName requests certificates for the circle's public domain name, and rotates the
// secrets that a stolen box knows. It also tells the other boxes whether this box has used up its
// monthly traffic allowance for visitors. It runs until ctx is done.
func (g *Gateway) maintainPublicName(ctx context.Context) error {
	for {
		changed := g.cfg.Node.CircleChanged()
		if err := g.requestCertificates(ctx); err != nil {
			g.cfg.Logger.Warn("cannot request certificates", "err", err)
		}
		if err := g.rotateSecretsAfterTheft(ctx); err != nil && ctx.Err() == nil {
			g.cfg.Logger.Warn("cannot rotate the secrets known to a stolen box yet", "err", err)
		}
		if err := g.publishTrafficExhausted(ctx); err != nil && ctx.Err() == nil {
			g.cfg.Logger.Warn("cannot publish whether this house's traffic quota is exhausted", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(time.Minute):
		}
	}
}

func (g *Gateway) requestCertificates(ctx context.Context) error {
	s, ok, err := g.DomainManager.Settings()
	switch {
	case errors.Is(err, vault.ErrSecretNotReceived):
		return nil // the settings are encrypted, and another box has yet to send this box the key
	case err != nil:
		return err
	case !ok:
		return g.CertManager.SetOrders(ctx)
	}
	settingsJSON, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return g.CertManager.SetOrders(ctx, certs.Order{
		Domain: s.Domain, DNSProvider: g.DomainManager.ChallengeProvider(s), DirectoryURL: s.ACMEDirectoryURL, RootCAs: s.RootCAs,
		Email: s.ACMEContactEmail, Resolvers: s.Resolvers, SettingsFingerprint: string(settingsJSON),
	})
}

// lastSecretRotationVaultKey names the entry in the vault (the circle's encrypted key-value store)
// that records the last theft of a box after which the secrets were rotated. The value is the
// revision of the membership list at which that box was locked out.
const lastSecretRotationVaultKey = "domain/rotated"

// rotateSecretsAfterTheft rotates the key that encrypts the circle's shared secrets, and the keys
// of its TLS certificates, once after a box was stolen or has split from the circle. Only the Raft
// leader of the circle state does this. The box also knew the DNS provider's token, but only a user
// can change that, so the status report asks for it.
func (g *Gateway) rotateSecretsAfterTheft(ctx context.Context) error {
	theftRev := g.cfg.Circle.Roster().LastLockoutRev() // membership list revision at the last theft; unlike a time, it needs no clock
	if theftRev == 0 {
		return nil
	}
	if isLeader, hasLeader := g.isCircleLeader(ctx); !isLeader || !hasLeader {
		return nil
	}
	if done, err := g.secretsRotatedSince(theftRev); done || err != nil {
		return err
	}
	g.cfg.Logger.Info("rotated the secrets known to a stolen box")
	if err := errors.Join(g.Vault.RotateCircleSecret(ctx), g.CertManager.RotateKeys(ctx)); err != nil {
		return err
	}
	return g.Vault.Put(ctx, lastSecretRotationVaultKey, strconv.AppendUint(nil, theftRev, 10))
}

// secretsRotatedSince reports whether the circle's secrets were rotated after the theft that the
// roster (the membership list) recorded at revision rev, or after a later theft.
func (g *Gateway) secretsRotatedSince(rev uint64) (bool, error) {
	raw, err := g.Vault.Get(lastSecretRotationVaultKey)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	done, err := strconv.ParseUint(string(raw), 10, 64)
	return err == nil && done >= rev, nil
}

// IsSecretRotationDue reports whether the circle's shared secrets still have to be rotated because
// a box that knew them was stolen or has split from the circle. A rotation counts as due until it
// is known to have happened.
func (g *Gateway) IsSecretRotationDue() bool {
	theftRev := g.cfg.Circle.Roster().LastLockoutRev()
	if theftRev == 0 {
		return false
	}
	done, _ := g.secretsRotatedSince(theftRev) // on a read error the rotation counts as not done
	return !done
}

// PublicURL returns the URL at which the web UI is reachable from the internet. It returns "" if
// the circle has no public name or this box has no certificate for the name.
func (g *Gateway) PublicURL() string {
	if names := g.DomainManager.HostNames(); len(names) > 0 && g.CertManager.HasValidCert(names[0]) {
		return "https://" + names[0]
	}
	return ""
}
