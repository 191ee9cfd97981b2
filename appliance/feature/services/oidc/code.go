package oidc

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/ident"
)

// MaxCodesPerUser is the number of unredeemed codes that a box keeps for one user. Another code
// replaces that user's oldest one.
const MaxCodesPerUser = 16

const codeTicketScope = "oidc code"

// grant is an approved authorization request.
type grant struct {
	user     ident.AccountID
	service  ident.ShardID
	ticket   string // ends if the user logs out before the code is redeemed
	scopes   scopeSet
	authTime time.Time // zero if unknown

	redirectURI, nonce, codeChallenge string

	code    string
	expires time.Time
}

// matchesVerifier checks a PKCE code verifier (RFC 7636 §4.6). A verifier without a challenge is
// refused, because the challenge may have been stripped from the request (RFC 9700 §4.8).
func (g grant) matchesVerifier(verifier string) bool {
	if g.codeChallenge == "" {
		return verifier == ""
	}
	sum := sha256.Sum256([]byte(verifier))
	return base64.RawURLEncoding.EncodeToString(sum[:]) == g.codeChallenge
}

// codeStore holds the grants whose codes this box has issued. The zero value is an empty store.
type codeStore struct {
	mu     sync.Mutex
	grants []grant // oldest first
}

// issue stores a grant and returns its code, which has the form BOX.SECRET.
func (s *codeStore) issue(box ident.BoxID, g grant) string {
	g.code, g.expires = string(box)+"."+rand.Text(), time.Now().Add(CodeLifetime)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropExpired()
	var own []int
	for i := range s.grants {
		if s.grants[i].user == g.user {
			own = append(own, i)
		}
	}
	if len(own) >= MaxCodesPerUser {
		s.grants = slices.Delete(s.grants, own[0], own[0]+1)
	}
	s.grants = append(s.grants, g)
	return g.code
}

// take removes and returns the grant of a code that was issued for the given service.
func (s *codeStore) take(code string, service ident.ShardID) (grant, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropExpired()
	for i, g := range s.grants {
		if g.service == service && subtle.ConstantTimeCompare([]byte(g.code), []byte(code)) == 1 {
			s.grants = slices.Delete(s.grants, i, i+1)
			return g, true
		}
	}
	return grant{}, false
}

func (s *codeStore) dropExpired() {
	now := time.Now()
	s.grants = slices.DeleteFunc(s.grants, func(g grant) bool { return !now.Before(g.expires) })
}

// issuingBox returns the box that a code names. The result may be any text.
func issuingBox(code string) ident.BoxID {
	box, _, _ := strings.Cut(code, ".")
	return ident.BoxID(box)
}
