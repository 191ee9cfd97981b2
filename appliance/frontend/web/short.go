package web

import (
	"crypto/rand"
	"encoding/base32"
	"strings"
	"sync"
	"time"
)

// shorts are short addresses for whoever has no camera and types: a code that every house
// opens is too long for that. They lead on at this box alone, while it runs.
type shorts struct {
	now func() time.Time

	mu     sync.Mutex // guards byCode
	byCode map[string]shortcut
}

type shortcut struct {
	to    string
	until time.Time
}

const maxShorts = 500

// The alphabet has no two signs that look alike (Crockford's base 32).
var shortAlphabet = base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)

func newShorts(now func() time.Time) *shorts { return &shorts{now: now, byCode: map[string]shortcut{}} }

// put returns the short code of a path, "hxk4-92mf-7qdt": 60 random bits. When there are too
// many, the one that ends first goes.
func (s *shorts) put(to string, until time.Time) string {
	var b [8]byte
	rand.Read(b[:]) // never fails (crypto/rand, Go 1.24)
	code := shortAlphabet.EncodeToString(b[:])[:12]
	s.mu.Lock()
	defer s.mu.Unlock()
	first := ""
	for c, old := range s.byCode {
		if s.now().After(old.until) {
			delete(s.byCode, c)
		} else if first == "" || old.until.Before(s.byCode[first].until) {
			first = c
		}
	}
	if len(s.byCode) >= maxShorts {
		delete(s.byCode, first)
	}
	s.byCode[code] = shortcut{to, until}
	return strings.Join([]string{code[:4], code[4:8], code[8:]}, "-")
}

// find returns the path of a typed code that holds.
func (s *shorts) find(typed string) (to string, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok := s.byCode[cleanShort(typed)]
	return found.to, ok && !s.now().After(found.until)
}

// cleanShort forgives what people type for a letter or digit that looks alike.
func cleanShort(typed string) string {
	return strings.NewReplacer("-", "", " ", "", "o", "0", "i", "1", "l", "1").Replace(strings.ToLower(typed))
}
