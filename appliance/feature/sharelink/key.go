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

// SecretStore are those of the circle; *vault.Vault has them.
type SecretStore interface {
	Names(below string) ([]string, error)
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	// WaitUntilSecretShared waits until all boxes can read them, or ctx ends.
	WaitUntilSecretShared(ctx context.Context)
}

// secretsPrefix is where those are from which keys follow: one, or more if two boxes made the first in the same moment.
const secretsPrefix = "links"

// secretSpreadTimeout is how long the first link waits for the other boxes to get the secret.
const secretSpreadTimeout = 4 * time.Second

// linkKey is what opens a link. In an address it is 26 letters and digits of any case.
type linkKey [16]byte

func keyEncoding() *base32.Encoding { return base32.StdEncoding.WithPadding(base32.NoPadding) }

func (k linkKey) encode() string { return strings.ToLower(keyEncoding().EncodeToString(k[:])) }

func parseKey(text string) (k linkKey, ok bool) {
	b, err := keyEncoding().DecodeString(strings.ToUpper(text))
	copy(k[:], b)
	return k, err == nil && strings.EqualFold(k.encode(), text)
}

func (k linkKey) hash() KeyHash { return sha256.Sum256(append([]byte("redhen link\x00"), k[:]...)) }

// computeMAC returns 32 bytes for a purpose, which only who knows the secret can make.
func computeMAC(secret []byte, purpose, message string) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte(purpose + "\x00" + message))
	return h.Sum(nil)
}

func deriveKey(secret []byte, salt [16]byte) linkKey {
	return linkKey(computeMAC(secret, "key", string(salt[:])))
}

func deriveSalt(k Link, idempotencyKey string) [16]byte {
	if len(idempotencyKey) < 16 {
		idempotencyKey = rand.Text()
	}
	return [16]byte(computeMAC([]byte(idempotencyKey), "salt", fmt.Sprint(k.CreatedBy, k.Space, k.Node)))
}

// getOrCreateSecret returns one for a new key, and makes it if the circle has none that this box can read.
func (l *Manager) getOrCreateSecret(ctx context.Context) ([]byte, error) {
	if known := l.readSecrets(); len(known) > 0 {
		return known[0], nil
	}
	secret := []byte(rand.Text() + rand.Text())
	if err := l.cfg.Secrets.Put(ctx, secretsPrefix+"/"+rand.Text(), secret); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, secretSpreadTimeout)
	defer cancel()
	l.cfg.Secrets.WaitUntilSecretShared(ctx)
	return secret, nil
}

func (l *Manager) readSecrets() (list [][]byte) {
	names, _ := l.cfg.Secrets.Names(secretsPrefix) // what cannot be read is as good as none
	for _, name := range names {
		if secret, err := l.cfg.Secrets.Get(name); err == nil {
			list = append(list, secret)
		}
	}
	return list
}

// URLKey returns the key of a link for its address. False: this box does not have the secret with which it was
// made; the link opens all the same.
func (l *Manager) URLKey(k Link) (string, bool) {
	for _, secret := range l.readSecrets() {
		if key := deriveKey(secret, k.Salt); key.hash() == k.Hash {
			return key.encode(), true
		}
	}
	return "", false
}

// pathCipher turns paths into tokens, and back. A token is the same at every box, tells nothing of its
// path, and cannot be made up: it is AES-GCM with a nonce that follows from the path.
type pathCipher struct {
	secret []byte
	aead   cipher.AEAD
}

func newPathCipher(k Link) pathCipher {
	secret := computeMAC(k.Salt[:], "paths", string(k.Hash[:]))
	block, _ := aes.NewCipher(computeMAC(secret, "cipher", "")) // 32 bytes are a key
	aead, _ := cipher.NewGCM(block)
	return pathCipher{secret, aead}
}

func (s pathCipher) encryptPath(path string) string {
	nonce := computeMAC(s.secret, "nonce", path)[:s.aead.NonceSize()]
	return base64.RawURLEncoding.EncodeToString(append(nonce, s.aead.Seal(nil, nonce, []byte(path), nil)...))
}

func (s pathCipher) decryptToken(token string) (string, bool) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	n := s.aead.NonceSize()
	if err != nil || len(b) < n {
		return "", false
	}
	path, err := s.aead.Open(nil, b[:n], b[n:], nil)
	return string(path), err == nil
}
