package web

import (
	"crypto/rand"
	"encoding/base32"
	"strings"
	"sync"
	"time"
)

// shortLinkStore are short addresses for whoever has no camera and types: a code that every house
// opens is too long for that. They lead on at this box alone, while it runs.
type shortLinkStore struct {
	now func() time.Time

	mu     sync.Mutex // guards byCode
	byCode map[string]shortLink
}

type shortLink struct {
	target  string
	expires time.Time
}

const maxShortLinks = 500

// The alphabet has no two signs that look alike (Crockford's base 32).
var shortCodeEncoding = base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)

func newShortLinkStore(now func() time.Time) *shortLinkStore {
	return &shortLinkStore{now: now, byCode: map[string]shortLink{}}
}

// add returns the short code of a path, "hxk4-92mf-7qdt": 60 random bits. When there are too
// many, the one that ends first goes.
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

// lookup returns the path of a typed code that holds.
func (s *shortLinkStore) lookup(typed string) (target string, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok := s.byCode[normalizeShortCode(typed)]
	return found.target, ok && !s.now().After(found.expires)
}

// normalizeShortCode forgives what people type for a letter or digit that looks alike.
func normalizeShortCode(typed string) string {
	return strings.NewReplacer("-", "", " ", "", "o", "0", "i", "1", "l", "1").Replace(strings.ToLower(typed))
}
