package web

import (
	"crypto/rand"
	"encoding/base32"
	"strings"
	"sync"
	"time"
)

// shortLinkStore holds short URLs for users who cannot scan a QR code and must type the URL. A
// login code that works at every house is too long to type. A short URL works only at this box, and
// only until the box restarts.
type shortLinkStore struct {
	now func() time.Time

	mu     sync.Mutex // guards byCode
	byCode map[string]shortLink
}

type shortLink struct {
	targetPath string
	expires    time.Time
}

const maxShortLinks = 500

// shortCodeEncoding uses Crockford's base 32 alphabet, in which no two characters look alike.
var shortCodeEncoding = base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)

func newShortLinkStore(now func() time.Time) *shortLinkStore {
	return &shortLinkStore{now: now, byCode: map[string]shortLink{}}
}

// add stores a path and returns its short code, such as "hxk4-92mf-7qdt", which has 60 random bits.
// If the store is full, the link that expires first is evicted.
func (s *shortLinkStore) add(target string, expires time.Time) string {
	var b [8]byte
	rand.Read(b[:]) // never fails (crypto/rand, Go 1.24)
	code := shortCodeEncoding.EncodeToString(b[:])[:12]
	s.mu.Lock()
	defer s.mu.Unlock()
	first := ""
	for c, old := range s.byCode {
		if s.now().After(old.expires) {
			delete(s.byCode, c)
		} else if first == "" || old.expires.Before(s.byCode[first].expires) {
			first = c
		}
	}
	if len(s.byCode) >= maxShortLinks {
		delete(s.byCode, first)
	}
	s.byCode[code] = shortLink{target, expires}
	return strings.Join([]string{code[:4], code[4:8], code[8:]}, "-")
}

// lookup returns the path for a typed code. It returns false if the code is unknown or has expired.
func (s *shortLinkStore) lookup(typed string) (target string, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok := s.byCode[normalizeShortCode(typed)]
	return found.targetPath, ok && !s.now().After(found.expires)
}

// normalizeShortCode lower-cases a typed code, removes separators, and replaces letters with the
// digits that they resemble.
func normalizeShortCode(typed string) string {
	return strings.NewReplacer("-", "", " ", "", "o", "0", "i", "1", "l", "1").Replace(strings.ToLower(typed))
}
