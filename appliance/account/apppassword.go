package account

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// DigestRealm is the realm of Digest authentication (RFC 7616) at every box. It is part
// of what is stored and never changes.
const DigestRealm = "redhen"

// A device password is "hen-" and four groups of five of these characters: 100
// random bits, so that a fast hash hides it well, and none looks like another.
const (
	appPasswordAlphabet   = "0123456789abcdefghjkmnpqrstvwxyz"
	appPasswordPrefix     = "hen"
	appPasswordGroupCount = 4
	appPasswordGroupLen   = 5
)

// appPasswordRecord is what a directory.Device's Record holds.
type appPasswordRecord struct {
	Format uint8 `cbor:"1,keyasint"`
	// PasswordHash checks the password itself (Basic).
	PasswordHash [32]byte `cbor:"2,keyasint"`
	// Realm, MD5 and SHA256 serve Digest: the hashes of name:realm:password. Without
	// a realm there are none; see Knock.
	Realm  string   `cbor:"3,keyasint"`
	MD5    [16]byte `cbor:"4,keyasint"`
	SHA256 [32]byte `cbor:"5,keyasint"`
}

// NewAppPassword draws a password for one program or machine of the account with that
// login name. The password is returned once and stored nowhere.
func NewAppPassword(name, label string) (d circlestate.AppPassword, password string) {
	password = generateAppPassword()
	ha1 := []byte(name + ":" + DigestRealm + ":" + password)
	r := appPasswordRecord{
		Format: recordFormatVersion, PasswordHash: hashAppPassword(password), Realm: DigestRealm,
		MD5:    md5.Sum(ha1), // what the protocol asks for; the password has 100 random bits
		SHA256: sha256.Sum256(ha1),
	}
	var id [4]byte
	rand.Read(id[:])
	return circlestate.AppPassword{ID: hex.EncodeToString(id[:]), Name: label, PasswordRecord: wire.MustMarshal(r)}, password
}

func generateAppPassword() string {
	var random [appPasswordGroupCount * appPasswordGroupLen]byte
	rand.Read(random[:])
	return formatAppPassword(random[:])
}

// formatAppPassword makes one character of each of the first twenty bytes.
func formatAppPassword(random []byte) string {
	groups := []string{appPasswordPrefix}
	for i := range appPasswordGroupCount {
		var g [appPasswordGroupLen]byte
		for j := range g {
			g[j] = appPasswordAlphabet[random[i*appPasswordGroupLen+j]%32] // 256 is a multiple of 32: no bias
		}
		groups = append(groups, string(g[:]))
	}
	return strings.Join(groups, "-")
}

// normalizeAppPassword returns a typed device password as it was shown, false for
// anything of another shape.
func normalizeAppPassword(typed string) (string, bool) {
	if len(typed) > 64 {
		return "", false
	}
	s := strings.ToLower(strings.TrimSpace(typed))
	groups := strings.Split(s, "-")
	if len(groups) != 1+appPasswordGroupCount || groups[0] != appPasswordPrefix {
		return "", false
	}
	for _, g := range groups[1:] {
		if len(g) != appPasswordGroupLen || strings.Trim(g, appPasswordAlphabet) != "" {
			return "", false
		}
	}
	return s, true
}

// IsAppPassword reports whether a text has the shape of a device password.
func IsAppPassword(typed string) bool {
	_, ok := normalizeAppPassword(typed)
	return ok
}

// FindAppPassword returns the device that has this password.
func FindAppPassword(devices []circlestate.AppPassword, password string) (circlestate.AppPassword, bool) {
	secret, ok := normalizeAppPassword(password)
	for i, d := range devices {
		if ok && matchesAppPassword(devices[i:i+1], secret) {
			return d, true
		}
	}
	return circlestate.AppPassword{}, false
}

func hashAppPassword(password string) [32]byte {
	return sha256.Sum256([]byte("redhen device password\x00" + password))
}

func decodeAppPasswordRecord(b []byte) (r appPasswordRecord, err error) {
	if err := decodeRecord(b, &r); err != nil {
		return r, err
	}
	if r.Format != recordFormatVersion || len(r.Realm) > 64 {
		return r, ErrInvalidRecord
	}
	return r, nil
}

// matchesAppPassword looks at every device, so that time tells nothing.
func matchesAppPassword(devices []circlestate.AppPassword, password string) bool {
	sum, found := hashAppPassword(password), 0
	for _, d := range devices {
		if r, err := decodeAppPasswordRecord(d.PasswordRecord); err == nil {
			found |= subtle.ConstantTimeCompare(r.PasswordHash[:], sum[:])
		}
	}
	return found == 1
}

// WithoutDigestHashes returns the device with a record that serves Basic authentication only.
func WithoutDigestHashes(d circlestate.AppPassword) circlestate.AppPassword {
	if r, err := decodeAppPasswordRecord(d.PasswordRecord); err == nil {
		d.PasswordRecord = wire.MustMarshal(appPasswordRecord{Format: r.Format, PasswordHash: r.PasswordHash})
	}
	return d
}

// DigestAlgorithm is a hash of Digest authentication, as RFC 7616 names it.
type DigestAlgorithm string

// The algorithms that device passwords are stored for.
const (
	MD5    DigestAlgorithm = "MD5"
	SHA256 DigestAlgorithm = "SHA-256"
)

// DigestHashes returns the account of a login name and, for each of its device
// passwords, the MD5 of name:realm:password in hex (HA1 of RFC 7616).
func (a *Authenticator) DigestHashes(ctx context.Context, name, realm string) (ident.AccountID, []string) {
	return a.DigestHashesForAlgorithm(ctx, MD5, name, realm)
}

// DigestHashesForAlgorithm is Digests with the algorithm named; none for an unknown one.
func (a *Authenticator) DigestHashesForAlgorithm(_ context.Context, alg DigestAlgorithm, name, realm string) (ident.AccountID, []string) {
	// The client hashed the name as it was typed: no cleaning here.
	var user circlestate.Account
	var ok bool
	err := a.readCircleState(func(v circlestate.View) {
		user, ok = v.AccountByName(name)
		// mutant: take Digest hashes that a stolen box has
		user.AppPasswords = slices.DeleteFunc(user.AppPasswords, func(d circlestate.AppPassword) bool { return v.IsDigestHashExposed(user.ID, d.ID) })
	})
	if err != nil || !ok {
		return "", nil
	}
	var list []string
	for _, d := range user.AppPasswords {
		r, err := decodeAppPasswordRecord(d.PasswordRecord)
		if err != nil || r.Realm != realm || realm == "" {
			continue
		}
		switch alg {
		case MD5:
			list = append(list, hex.EncodeToString(r.MD5[:]))
		case SHA256:
			list = append(list, hex.EncodeToString(r.SHA256[:]))
		}
	}
	return user.ID, list
}
