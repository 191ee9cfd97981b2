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

// Secrets are those of the circle; *vault.Vault has them.
type Secrets interface {
	Names(below string) ([]string, error)
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	// Spread waits until all boxes can read them, or ctx ends.
	Spread(ctx context.Context)
}

// secretsBelow is where those are from which keys follow: one, or more if two boxes made the first in the same moment.
const secretsBelow = "links"

// spreadFor is how long the first link waits for the other boxes to get the secret.
const spreadFor = 4 * time.Second

// key is what opens a link. In an address it is 26 letters and digits of any case.
type key [16]byte

func letters() *base32.Encoding { return base32.StdEncoding.WithPadding(base32.NoPadding) }

func (k key) text() string { return strings.ToLower(letters().EncodeToString(k[:])) }

func parseKey(text string) (k key, ok bool) {
	b, err := letters().DecodeString(strings.ToUpper(text))
	copy(k[:], b)
	return k, err == nil && strings.EqualFold(k.text(), text)
}

func (k key) hash() Hash { return sha256.Sum256(append([]byte("redhen link\x00"), k[:]...)) }

// mac returns 32 bytes for a purpose, which only who knows the secret can make.
func mac(secret []byte, purpose, of string) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte(purpose + "\x00" + of))
	return h.Sum(nil)
}

func keyOf(secret []byte, salt [16]byte) key { return key(mac(secret, "key", string(salt[:]))) }

func saltOf(k Link, once string) [16]byte {
	if len(once) < 16 {
		once = rand.Text()
	}
	return [16]byte(mac([]byte(once), "salt", fmt.Sprint(k.By, k.Space, k.Node)))
}

// secret returns one for a new key, and makes it if the circle has none that this box can read.
func (l *Links) secret(ctx context.Context) ([]byte, error) {
	if known := l.secrets(); len(known) > 0 {
		return known[0], nil
	}
	secret := []byte(rand.Text() + rand.Text())
	if err := l.cfg.Secrets.Put(ctx, secretsBelow+"/"+rand.Text(), secret); err != nil {
		return nil, err
	}
	ctx, end := context.WithTimeout(ctx, spreadFor)
	defer end()
	l.cfg.Secrets.Spread(ctx)
	return secret, nil
}

func (l *Links) secrets() (list [][]byte) {
	names, _ := l.cfg.Secrets.Names(secretsBelow) // what cannot be read is as good as none
	for _, name := range names {
		if secret, err := l.cfg.Secrets.Get(name); err == nil {
			list = append(list, secret)
		}
	}
	return list
}

// Key returns the key of a link for its address. False: this box does not have the secret with which it was
// made; the link opens all the same.
func (l *Links) Key(k Link) (string, bool) {
	for _, secret := range l.secrets() {
		if key := keyOf(secret, k.Salt); key.hash() == k.Hash {
			return key.text(), true
		}
	}
	return "", false
}

// seal turns paths into tokens, and back. A token is the same at every box, tells nothing of its
// path, and cannot be made up: it is AES-GCM with a nonce that follows from the path.
type seal struct {
	secret []byte
	aead   cipher.AEAD
}

func sealOf(k Link) seal {
	secret := mac(k.Salt[:], "paths", string(k.Hash[:]))
	block, _ := aes.NewCipher(mac(secret, "cipher", "")) // 32 bytes are a key
	aead, _ := cipher.NewGCM(block)
	return seal{secret, aead}
}

func (s seal) token(path string) string {
	nonce := mac(s.secret, "nonce", path)[:s.aead.NonceSize()]
	return base64.RawURLEncoding.EncodeToString(append(nonce, s.aead.Seal(nil, nonce, []byte(path), nil)...))
}

func (s seal) path(token string) (string, bool) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	n := s.aead.NonceSize()
	if err != nil || len(b) < n {
		return "", false
	}
	path, err := s.aead.Open(nil, b[:n], b[n:], nil)
	return string(path), err == nil
}
