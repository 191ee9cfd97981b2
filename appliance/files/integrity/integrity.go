// Package integrity verifies the checksums and lengths that HTTP clients declare for their uploads.
package integrity

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha3"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"hash/adler32"
	"hash/crc32"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/fastsha256"
)

// ErrMismatch means that an upload differs from a checksum or length that its client has declared.
// It matches [space.ErrUploadTruncated].
var ErrMismatch error = &space.CodedError{Cause: space.ErrUploadTruncated, Code: "checksum"}

// ErrWrongLength is the form of [ErrMismatch] for a length.
var ErrWrongLength = fmt.Errorf("wrong length: %w", ErrMismatch)

// Scope selects headers by what they describe. Scopes can be combined with |.
type Scope int

// The scopes. They differ only if a request carries a part of a file.
const (
	Body Scope = 1 << iota // the body of the request
	File                   // the whole file
)

// The forms of header values, apart from a bare checksum of one algorithm.
const (
	formLength = "length"
	formList   = "list" // pairs of an algorithm and a checksum
)

// knownHeaders lists the headers that declare a checksum or a length.
var knownHeaders = []struct {
	name  string
	scope Scope
	form  string
}{
	{"Content-MD5", Body, "md5"},        // RFC 1864
	{"Digest", Body, formList},          // RFC 3230
	{"Content-Digest", Body, formList},  // RFC 9530
	{"Repr-Digest", Body, formList},     // RFC 9530
	{"Upload-Checksum", Body, formList}, // tus
	{"X-Expected-Entity-Length", Body, formLength},
	{"X-Amz-Decoded-Content-Length", Body, formLength},
	{"OC-Checksum", File, formList},
	{"X-File-MD5", File, "md5"},
	{"OC-Total-Length", File, formLength},
	{"Upload-Length", File, formLength},
}

// algorithms has the supported algorithms by their names in lower case, without hyphens.
var algorithms = map[string]func() hash.Hash{
	"md5": md5.New, "sha1": sha1.New, "sha256": fastsha256.New, "sha384": sha512.New384, "sha512": sha512.New,
	"sha3256": func() hash.Hash { return sha3.New256() },
	"adler32": func() hash.Hash { return adler32.New() },
	"crc32":   func() hash.Hash { return crc32.NewIEEE() },
	"crc32c":  func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) },
}

var algorithmAliases = map[string]string{"sha": "sha1", "adler": "adler32"}

// listEntry matches "SHA1:VALUE" (ownCloud), "sha=VALUE" (RFC 3230), "sha-256=:VALUE:" (RFC 9530)
// and "sha1 VALUE" (tus).
var listEntry = regexp.MustCompile(`([\w-]+)[:= ]+([^\s,;:]+)`)

// claim is one declared value. Its algorithm is formLength for a length.
type claim struct{ algorithm, value string }

// maxHeaderBytes limits the values of one header together. They are parsed before any login.
const maxHeaderBytes = 4 << 10

// parseClaims returns the values that h declares. It skips unknown algorithms (RFC 9530 §2) and
// negative lengths, which mean that the length is unknown.
func parseClaims(h http.Header, scope Scope) (claims []claim) {
	for _, known := range knownHeaders {
		size := 0
		for _, value := range h.Values(known.name) {
			size += len(value)
			switch value = strings.TrimSpace(value); {
			case known.scope&scope == 0, value == "", known.form == formLength && value[0] == '-':
			case size > maxHeaderBytes:
				return []claim{{formLength, "malformed"}}
			case known.form == formList:
				claims = append(claims, parseList(value)...)
			default:
				claims = append(claims, claim{known.form, value})
			}
		}
	}
	return claims
}

func parseList(list string) (claims []claim) {
	for _, entry := range listEntry.FindAllStringSubmatch(list, -1) {
		name := strings.ReplaceAll(strings.ToLower(entry[1]), "-", "")
		if alias, ok := algorithmAliases[name]; ok {
			name = alias
		}
		if algorithms[name] != nil {
			claims = append(claims, claim{name, entry[2]})
		}
	}
	return claims
}

// isSpellingOf reports whether text is sum in hex or in base64. Clients use both in most headers,
// and the desktop apps omit the leading zeros of an Adler-32 checksum.
func isSpellingOf(text string, sum []byte) bool {
	text = strings.Trim(text, `"`)
	return strings.EqualFold(strings.TrimLeft(text, "0"), strings.TrimLeft(hex.EncodeToString(sum), "0")) ||
		strings.TrimRight(text, "=") == base64.RawStdEncoding.EncodeToString(sum)
}

// Verifier compares the bytes that are written to it with the declared checksums and lengths.
type Verifier struct {
	claims []claim
	hashes map[string]hash.Hash // by algorithm
	size   int64
}

// NewVerifier returns a Verifier for the headers of the given scope.
func NewVerifier(scope Scope, headers ...http.Header) *Verifier {
	v := &Verifier{hashes: map[string]hash.Hash{}}
	for _, h := range headers {
		v.claims = append(v.claims, parseClaims(h, scope)...)
	}
	for _, c := range v.claims {
		if c.algorithm != formLength {
			v.hashes[c.algorithm] = algorithms[c.algorithm]()
		}
	}
	return v
}

// IsEmpty reports whether nothing was declared.
func (v *Verifier) IsEmpty() bool { return len(v.claims) == 0 }

// Write implements [io.Writer]. It never fails.
func (v *Verifier) Write(b []byte) (int, error) {
	for _, h := range v.hashes {
		h.Write(b)
	}
	v.size += int64(len(b))
	return len(b), nil
}

// Verify returns [ErrMismatch] unless the bytes written so far match everything that was declared.
// A malformed value matches nothing.
func (v *Verifier) Verify() error {
	for _, c := range v.claims {
		if n, err := strconv.ParseInt(c.value, 10, 64); c.algorithm == formLength && (err != nil || n != v.size) {
			return ErrWrongLength
		}
		if h := v.hashes[c.algorithm]; h != nil && !isSpellingOf(c.value, h.Sum(nil)) {
			return ErrMismatch
		}
	}
	return nil
}

// VerifyStored is like [Verifier.Verify] for size bytes that have been stored already. knownSHA1 is
// their hash, or nil. It reads content only if it needs another hash.
func (v *Verifier) VerifyStored(content io.Reader, size int64, knownSHA1 hash.Hash) error {
	if len(v.hashes) == 1 && v.hashes["sha1"] != nil && knownSHA1 != nil {
		v.hashes["sha1"] = knownSHA1
	} else if len(v.hashes) > 0 {
		if _, err := io.Copy(v, content); err != nil {
			return err
		}
	}
	v.size = size
	return v.Verify()
}
