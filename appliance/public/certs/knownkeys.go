package certs

import (
	"context"
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"
)

const (
	knownKeysVaultEntry = "domain/keys"
	maxKnownKeys        = 500       // keeps the list within one vault entry
	maxIssuanceDelay    = time.Hour // upper bound for the time from generating a key to its certificate
)

// knownKeyList is the stored list of the circle's certificate keys. Times are in Unix seconds.
type knownKeyList struct {
	CompleteSince int64      `json:"since"`
	Keys          []knownKey `json:"keys"` // oldest first
}

type knownKey struct {
	Hash       string `json:"hash"`
	RecordedAt int64  `json:"at"`
}

// add appends a hash unless the list has it. If the list is full, the oldest key is dropped, and
// the list no longer claims to cover that key's certificate.
func (l *knownKeyList) add(hash string, now time.Time) {
	if slices.ContainsFunc(l.Keys, func(k knownKey) bool { return k.Hash == hash }) {
		return
	}
	l.Keys = append(l.Keys, knownKey{hash, now.Unix()})
	if len(l.Keys) > maxKnownKeys {
		l.CompleteSince = max(l.CompleteSince, l.Keys[0].RecordedAt+int64(maxIssuanceDelay/time.Second))
		l.Keys = l.Keys[1:]
	}
}

// KeyHash returns the hexadecimal SHA-256 hash of a DER-encoded SubjectPublicKeyInfo.
func KeyHash(spkiDER []byte) string {
	sum := sha256.Sum256(spkiDER)
	return hex.EncodeToString(sum[:])
}

// KnownKeys returns the [KeyHash] of each key for which the circle has ordered a certificate. The
// list is complete only for certificates issued after since. If since is zero, the circle does not
// record its keys yet.
func (m *Manager) KnownKeys() (hashes []string, since time.Time, err error) {
	raw, err := m.cfg.Vault.Get(knownKeysVaultEntry)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, since, nil
	}
	var list knownKeyList
	if err == nil {
		err = json.Unmarshal(raw, &list)
	}
	if err != nil {
		return nil, since, fmt.Errorf("certs: read the list of keys: %w", err)
	}
	for _, k := range list.Keys {
		hashes = append(hashes, k.Hash)
	}
	return hashes, time.Unix(list.CompleteSince, 0), nil
}

// generateCertKey generates the key for a certificate. It returns only after the circle has stored
// the key's hash, so the certificate is recognized even if this box dies during the order.
func (m *Manager) generateCertKey(ctx context.Context) (key crypto.Signer, keyPEM []byte, err error) {
	if key, keyPEM, err = generateKey(); err != nil || !m.cfg.SupportsCAA() {
		return key, keyPEM, err
	}
	spki, err := x509.MarshalPKIXPublicKey(key.Public())
	if err == nil {
		err = m.recordKeys(ctx, append(m.storedKeyHashes(ctx), KeyHash(spki))...)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("record certificate key: %w", err)
	}
	return key, keyPEM, nil
}

// recordKeys adds hashes to the stored list. It writes nothing if the list has them all.
func (m *Manager) recordKeys(ctx context.Context, hashes ...string) error {
	known, _, _ := m.KnownKeys() // Update below reports or repairs an unreadable list
	if !slices.ContainsFunc(hashes, func(h string) bool { return !slices.Contains(known, h) }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, obtainTimeout)
	defer cancel()
	return m.cfg.Vault.Update(ctx, knownKeysVaultEntry, func(old []byte) ([]byte, error) {
		var list knownKeyList
		if json.Unmarshal(old, &list) != nil {
			list = knownKeyList{CompleteSince: time.Now().Unix()}
		}
		for _, hash := range hashes {
			list.add(hash, time.Now())
		}
		return json.Marshal(list)
	})
}

// storedKeyHashes returns the key hashes of the stored certificates for the current and former
// names. These certificates may be older than the list of keys.
func (m *Manager) storedKeyHashes(ctx context.Context) (hashes []string) {
	for _, d := range m.managedDomains() {
		for _, name := range d.order.hostNames() {
			stored := m.loadStoredCert(ctx, d.magic, name)
			if stored == nil {
				continue
			}
			if leaf, err := x509.ParseCertificate(stored.leafDER); err == nil {
				hashes = append(hashes, KeyHash(leaf.RawSubjectPublicKeyInfo))
			}
		}
	}
	return hashes
}
