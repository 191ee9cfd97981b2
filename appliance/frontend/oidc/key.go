package oidc

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net/http"
	"time"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

const (
	keyVaultName     = "oidc/key"
	keyBits          = 2048
	keyRetryInterval = 5 * time.Second
)

// errNoKey means that the circle has no signing key yet, or only one that a locked-out box knows.
var errNoKey = errors.New("no current signing key")

// storedKey is the signing key as it is stored in the vault.
type storedKey struct {
	// LockoutRev is the roster revision of the last theft or split before the key was created. The key
	// is withdrawn as soon as the roster has a later one.
	LockoutRev uint64 `cbor:"1,keyasint"`
	PKCS1      []byte `cbor:"2,keyasint"`
}

// Run maintains the signing key until ctx is done. The leader of the circle shard creates the key
// once the circle has a service, and replaces it after a box was stolen or has split off.
func (p *Provider) Run(ctx context.Context) error {
	for {
		changed := p.cfg.Vault.CircleChanged()
		var retry <-chan time.Time
		if p.needsKey() {
			if err := p.createKeyIfLeader(ctx); err != nil && ctx.Err() == nil {
				p.cfg.Logger.Warn("cannot create the OpenID Connect signing key yet", "err", err)
			}
			changed, retry = nil, time.After(keyRetryInterval) // a failed attempt may itself change the circle state
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-retry:
		}
	}
}

func (p *Provider) needsKey() bool {
	if _, err := p.readKey(); !errors.Is(err, errNoKey) {
		return false
	}
	services, _ := p.cfg.Services.List() // without a circle there are no services
	return len(services) > 0
}

func (p *Provider) createKeyIfLeader(ctx context.Context) error {
	rev, err := p.lockoutRev()
	if err != nil || !p.cfg.IsLeader(ctx) {
		return err
	}
	if rev > 0 {
		// The locked-out box must not be able to decrypt the new key. The gateway also rotates the vault's
		// secret, but it reports success only after a certificate authority has answered.
		if err := p.cfg.Vault.RotateCircleSecret(ctx); err != nil {
			return err
		}
	}
	key, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		return err
	}
	return p.cfg.Vault.Update(ctx, keyVaultName, func(old []byte) ([]byte, error) {
		if _, err := decodeKey(old, rev); err == nil {
			return old, nil // a previous leader has already stored a key
		}
		return wire.MustMarshal(storedKey{rev, x509.MarshalPKCS1PrivateKey(key)}), nil
	})
}

func (p *Provider) lockoutRev() (rev uint64, err error) {
	err = p.cfg.ViewCircleState(func(v circlestate.View) error {
		if r := v.Roster(); r != nil {
			rev = r.LastLockoutRev()
		}
		return nil
	})
	return rev, err
}

// readKey returns the current signing key, or errNoKey.
func (p *Provider) readKey() (*rsa.PrivateKey, error) {
	raw, err := p.cfg.Vault.Get(keyVaultName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errNoKey
	}
	rev, revErr := p.lockoutRev()
	if err := errors.Join(err, revErr); err != nil {
		return nil, err
	}
	return decodeKey(raw, rev)
}

func decodeKey(raw []byte, lockoutRev uint64) (*rsa.PrivateKey, error) {
	var stored storedKey
	if wire.Unmarshal(raw, &stored) != nil || stored.LockoutRev != lockoutRev {
		return nil, errNoKey
	}
	key, err := x509.ParsePKCS1PrivateKey(stored.PKCS1)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoKey, err)
	}
	return key, nil
}

// awaitKey is like readKey, but gives the leader time to create the key.
func (p *Provider) awaitKey(ctx context.Context) (*rsa.PrivateKey, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for {
		changed := p.cfg.Vault.CircleChanged()
		key, err := p.readKey()
		if err == nil {
			return key, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, err
		}
	}
}

// signJWT returns claims as a JSON Web Token with an RS256 signature (RFC 7515 §7.1).
func (p *Provider) signJWT(ctx context.Context, claims any) (string, error) {
	key, err := p.awaitKey(ctx)
	if err != nil {
		return "", err
	}
	payload, err := json.Marshal(claims)
	if err != nil {
		return "", err
	}
	signed := encodeBase64(fmt.Appendf(nil, `{"alg":"RS256","typ":"JWT","kid":%q}`, keyID(key))) + "." + encodeBase64(payload)
	sum := sha256.Sum256([]byte(signed))
	signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
	return signed + "." + encodeBase64(signature), err
}

// handleKeys serves the JSON Web Key Set (RFC 7517), which is empty while there is no current key.
func (p *Provider) handleKeys(w http.ResponseWriter, _ *http.Request) error {
	keys := []map[string]string{}
	if key, err := p.readKey(); err == nil {
		keys = append(keys, map[string]string{
			"kty": "RSA", "use": "sig", "alg": "RS256", "kid": keyID(key),
			"n": encodeBase64(key.N.Bytes()), "e": encodeBase64(big.NewInt(int64(key.E)).Bytes()),
		})
	} else if !errors.Is(err, errNoKey) {
		return err
	}
	writeJSON(w, http.StatusOK, map[string]any{"keys": keys})
	return nil
}

func keyID(key *rsa.PrivateKey) string {
	sum := sha256.Sum256(key.N.Bytes())
	return encodeBase64(sum[:12])
}

func encodeBase64(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }
