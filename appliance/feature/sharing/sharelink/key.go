package sharelink

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"fmt"
	"strings"
	"time"
)

// SecretStore stores the secrets of the circle. It is implemented by [vault.Vault].
type SecretStore interface {
	Names(below string) ([]string, error)
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	// WaitUntilSecretShared waits until all boxes can read the secrets or ctx is done.
	WaitUntilSecretShared(ctx context.Context)
}

// secretsPrefix is the name prefix, in the SecretStore, of the secrets from which share link keys
// are derived. There is one such secret, or several if two boxes created the first one
// concurrently.
const secretsPrefix = "links"

// secretReplicationTimeout is how long a box that has just created the secret from which share link
// keys are derived waits for the other boxes to receive that secret.
const secretReplicationTimeout = 4 * time.Second

// linkKey is the secret that opens a link. In a URL it is written as 26 case-insensitive letters
// and digits.
type linkKey [16]byte

func keyEncoding() *base32.Encoding { return base32.StdEncoding.WithPadding(base32.NoPadding) }

func (k linkKey) encode() string { return strings.ToLower(keyEncoding().EncodeToString(k[:])) }

func parseKey(text string) (k linkKey, ok bool) {
	b, err := keyEncoding().DecodeString(strings.ToUpper(text))
	copy(k[:], b)
	return k, err == nil && strings.EqualFold(k.encode(), text)
}

func (k linkKey) hash() KeyHash { return sha256.Sum256(append([]byte("redhen link\x00"), k[:]...)) }

// computeMAC returns a 32-byte HMAC-SHA256 of message for the given purpose. Only a holder of
// secret can compute it.
func computeMAC(secret []byte, purpose, message string) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte(purpose + "\x00" + message))
	return h.Sum(nil)
}

func deriveKey(secret []byte, salt [16]byte) linkKey {
	return linkKey(computeMAC(secret, "key", string(salt[:])))
}

// deriveSalt derives the salt from which a share link's URL key is computed. The salt depends on
// the idempotency key, so that a repeated request yields the same link. If the idempotency key is
// shorter than MinIdempotencyKeyLength, the salt is random.
func deriveSalt(k Link, idempotencyKey string) [16]byte {
	if len(idempotencyKey) < MinIdempotencyKeyLength {
		idempotencyKey = rand.Text()
	}
	return [16]byte(computeMAC([]byte(idempotencyKey), "salt", fmt.Sprint(k.CreatedBy, k.Space, k.CatalogNodeID)))
}

// getOrCreateSecret returns the circle-wide secret from which the URL key of a new share link is
// derived. It creates that secret if the circle has none that this box can read.
func (m *Manager) getOrCreateSecret(ctx context.Context) ([]byte, error) {
	if known := m.readSecrets(); len(known) > 0 {
		return known[0], nil
	}
	secret := []byte(rand.Text() + rand.Text())
	if err := m.cfg.SecretStore.Put(ctx, secretsPrefix+"/"+rand.Text(), secret); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, secretReplicationTimeout)
	defer cancel()
	m.cfg.SecretStore.WaitUntilSecretShared(ctx)
	return secret, nil
}

func (m *Manager) readSecrets() (list [][]byte) {
	names, _ := m.cfg.SecretStore.Names(secretsPrefix) // secrets that cannot be read are treated as absent
	for _, name := range names {
		if secret, err := m.cfg.SecretStore.Get(name); err == nil {
			list = append(list, secret)
		}
	}
	return list
}

// URLKey derives the key of a share link again, for use in its URL. It returns false if this box
// lacks the circle secret from which the key was derived. Visitors who already have the URL can
// still open the link in that case, because only the key's hash is needed to check it.
func (m *Manager) URLKey(k Link) (string, bool) {
	for _, secret := range m.readSecrets() {
		if key := deriveKey(secret, k.KeySalt); key.hash() == k.KeyHash {
			return key.encode(), true
		}
	}
	return "", false
}

// pathCipher converts paths to opaque tokens and back. A token is the same at every box, reveals
// nothing about its path, and cannot be forged. It is the path encrypted with AES-GCM, using a
// nonce derived from the path.
type pathCipher struct {
	secret []byte
	aead   cipher.AEAD
}

func newPathCipher(k Link) pathCipher {
	secret := computeMAC(k.KeySalt[:], "paths", string(k.KeyHash[:]))
	block, _ := aes.NewCipher(computeMAC(secret, "cipher", "")) // never fails: 32 bytes is a valid key size
	aead, _ := cipher.NewGCM(block)
	return pathCipher{secret, aead}
}

func (c pathCipher) encryptPath(path string) string {
	nonce := computeMAC(c.secret, "nonce", path)[:c.aead.NonceSize()]
	return base64.RawURLEncoding.EncodeToString(append(nonce, c.aead.Seal(nil, nonce, []byte(path), nil)...))
}

func (c pathCipher) decryptToken(token string) (string, bool) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	n := c.aead.NonceSize()
	if err != nil || len(b) < n {
		return "", false
	}
	path, err := c.aead.Open(nil, b[:n], b[n:], nil)
	return string(path), err == nil
}
