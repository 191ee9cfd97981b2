// Package sigv4 verifies AWS Signature Version 4 as S3 uses it: in the Authorization header, in a
// presigned URL, and in the chunks of a request body. It also verifies the older version 2. Its
// errors carry S3 error codes.
package sigv4

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/buckets/s3/s3error"
)

const (
	maxClockSkew         = 15 * time.Minute
	maxPresignedLifetime = 7 * 24 * time.Hour

	algorithm  = "AWS4-HMAC-SHA256"
	timeFormat = "20060102T150405Z"
)

// IsSigned reports whether a request claims to have an AWS signature of any version.
func IsSigned(r *http.Request) bool {
	header, query := r.Header.Get("Authorization"), "&"+r.URL.RawQuery
	return strings.HasPrefix(header, "AWS4-") || strings.HasPrefix(header, "AWS ") ||
		strings.Contains(query, "&X-Amz-Algorithm=") || strings.Contains(query, "&AWSAccessKeyId=")
}

// Signature is the signature of one request. Its fields are unverified until [Signature.Verify]
// has succeeded.
type Signature struct {
	AccessKeyID string
	Region      string
	IsPresigned bool
	Query       url.Values // version 4 covers all of these parameters, and version 2 only some

	request       *http.Request
	signedAt      time.Time
	expiresAt     time.Time // zero unless the request is presigned
	scope         string    // DATE/REGION/s3/aws4_request
	signedHeaders []string
	payloadHash   string // a SHA-256 hash in hex, or the name of another payload form
	value         string
	signingKey    []byte // set by Verify

	v2Lines []string // the string to sign without its resource; nil for version 4
}

// IsHeaderParam reports whether a query parameter is a header that presigning has moved there.
func IsHeaderParam(name string) bool {
	name = strings.ToLower(name)
	return strings.HasPrefix(name, "x-amz-") || name == "content-type" || name == "content-md5"
}

// ParseQuery parses the query of a request, in which a semicolon is an ordinary character.
func ParseQuery(r *http.Request) (url.Values, error) {
	query, err := url.ParseQuery(strings.ReplaceAll(r.URL.RawQuery, ";", "%3B"))
	if err != nil {
		return nil, s3error.InvalidURI.Withf("The query string is not correctly escaped.")
	}
	return query, nil
}

// Parse extracts the signature from a request.
func Parse(r *http.Request) (*Signature, error) {
	query, err := ParseQuery(r)
	if err != nil {
		return nil, err
	}
	s := &Signature{request: r, Query: query, payloadHash: r.Header.Get("X-Amz-Content-Sha256")}
	scheme, fields, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	s.IsPresigned = query.Has("X-Amz-Algorithm") || query.Has("AWSAccessKeyId")
	switch {
	case (scheme == algorithm || scheme == "AWS") && s.IsPresigned:
		return nil, s3error.InvalidArgument.Withf("Sign a request in the header or in the query, but not in both.")
	case scheme == algorithm:
		return s, s.parseHeader(fields)
	case query.Get("X-Amz-Algorithm") == algorithm:
		return s, s.parseQuery()
	case scheme == "AWS" || query.Has("AWSAccessKeyId"):
		return s, s.parseV2(fields)
	case IsSigned(r):
		return nil, s3error.InvalidRequest.Withf("Please use AWS4-HMAC-SHA256 (Signature Version 4).")
	}
	return nil, s3error.AccessDenied.Withf("This request needs an access key.")
}

func (s *Signature) parseHeader(list string) (err error) {
	fields := map[string]string{}
	for _, field := range strings.SplitN(list, ",", 3) {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		fields[name] = value
	}
	date := cmp.Or(s.request.Header.Get("X-Amz-Date"), s.request.Header.Get("Date"))
	if s.signedAt, err = time.Parse(timeFormat, date); err != nil {
		s.signedAt, err = http.ParseTime(date)
	}
	switch {
	case err != nil:
		return s3error.AccessDenied.Withf("The request needs a valid x-amz-date or Date header.")
	case !s.setFields(fields["Credential"], fields["SignedHeaders"], fields["Signature"]):
		return s3error.AuthorizationHeaderMalformed.Withf("The Authorization header needs %s.", requiredFields)
	case s.payloadHash == "":
		return s3error.InvalidRequest.Withf("The header x-amz-content-sha256 is missing.")
	}
	return nil
}

func (s *Signature) parseQuery() error {
	q := s.Query
	seconds, err := strconv.ParseInt(q.Get("X-Amz-Expires"), 10, 32)
	lifetime := time.Duration(seconds) * time.Second
	if err != nil || lifetime <= 0 || lifetime > maxPresignedLifetime {
		return s3error.AuthorizationQueryParametersError.Withf("X-Amz-Expires must be between 1 and %.0f seconds.", maxPresignedLifetime.Seconds())
	}
	s.signedAt, err = time.Parse(timeFormat, q.Get("X-Amz-Date"))
	if err != nil || !s.setFields(q.Get("X-Amz-Credential"), q.Get("X-Amz-SignedHeaders"), q.Get("X-Amz-Signature")) {
		return s3error.AuthorizationQueryParametersError.Withf("A presigned URL needs a date, %s.", requiredFields)
	}
	s.expiresAt = s.signedAt.Add(lifetime)
	q.Del("X-Amz-Signature")
	if !s.coversHeader("x-amz-content-sha256") {
		s.payloadHash = cmp.Or(q.Get("X-Amz-Content-Sha256"), unsignedPayload)
	}
	return nil
}

const requiredFields = "a credential KEY/DATE/REGION/s3/aws4_request, a list of signed headers that includes host, and a signature"

// setFields stores the fields that both kinds of signature have, and reports whether they are valid.
func (s *Signature) setFields(credential, signedHeaders, value string) bool {
	parts := strings.SplitN(credential, "/", 4)
	if len(parts) != 4 || parts[1] != s.timestamp()[:8] || parts[3] != "s3/aws4_request" {
		return false
	}
	s.AccessKeyID, s.Region, s.scope, s.value = parts[0], parts[2], strings.Join(parts[1:], "/"), value
	// Without duplicates, the canonical request cannot be much larger than the request.
	s.signedHeaders = slices.Compact(slices.Sorted(strings.SplitSeq(strings.ToLower(signedHeaders), ";")))
	return value != "" && s.coversHeader("host")
}

func (s *Signature) coversHeader(name string) bool {
	_, found := slices.BinarySearch(s.signedHeaders, name)
	return found
}

func (s *Signature) timestamp() string { return s.signedAt.UTC().Format(timeFormat) }

// Verify checks that the request was signed with secret, and that the signature is valid at the
// time now. hostBucket is the bucket that the host name addresses, if any. Verify does not check the
// body; see [Signature.OpenPayload].
func (s *Signature) Verify(secret, hostBucket string, now time.Time) error {
	if err := s.checkTime(now); err != nil {
		return err
	} else if s.v2Lines != nil {
		return s.verifyV2(secret, hostBucket)
	}
	// Otherwise the holder of an upload link could add x-amz-copy-source and copy any object.
	for name := range s.request.Header {
		if name = strings.ToLower(name); strings.HasPrefix(name, "x-amz-") && name != "x-amz-content-sha256" && !s.coversHeader(name) {
			return s3error.AccessDenied.Withf("The header %.100s must be signed.", name)
		}
	}
	s.signingKey = signingKey(secret, s.scope)
	// Some clients sign the path as they send it. Both spellings name the same object.
	// boto3 signs the host in lower case, but leaves it as it was typed in a presigned URL.
	for _, path := range []string{EscapePath(s.request.URL.Path), s.request.URL.EscapedPath()} {
		for _, host := range []string{s.request.Host, strings.ToLower(s.request.Host)} {
			if s.matches(s.value, algorithm, hexSHA256(s.canonicalRequest(host, path))) {
				return nil
			}
		}
	}
	return errWrongSignature
}

var errWrongSignature = s3error.SignatureDoesNotMatch.Withf("The signature is wrong. Check the secret access key.")

func signingKey(secret, scope string) []byte {
	key := []byte("AWS4" + secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = hmacSHA256(key, part)
	}
	return key
}

func (s *Signature) checkTime(now time.Time) error {
	switch age := now.Sub(s.signedAt); {
	case !s.IsPresigned && age.Abs() > maxClockSkew:
		return s3error.RequestTimeTooSkewed.Withf("The client's clock is off by more than %v. The time is %s.", maxClockSkew, now.UTC().Format(time.RFC3339))
	case age < -maxClockSkew:
		return s3error.AccessDenied.Withf("Request is not valid yet")
	case s.IsPresigned && now.After(s.expiresAt):
		return s3error.AccessDenied.Withf("Request has expired")
	}
	return nil
}

// matches reports whether claimed is the signature of the given lines.
func (s *Signature) matches(claimed, kind string, lines ...string) bool {
	stringToSign := strings.Join(append([]string{kind, s.timestamp(), s.scope}, lines...), "\n")
	return hmac.Equal([]byte(claimed), hex.AppendEncode(nil, hmacSHA256(s.signingKey, stringToSign)))
}

func (s *Signature) canonicalRequest(host, path string) string {
	for _, values := range s.Query {
		slices.Sort(values)
	}
	lines := []string{s.request.Method, path, strings.ReplaceAll(s.Query.Encode(), "+", "%20")}
	for _, name := range s.signedHeaders {
		words := strings.FieldsFunc(headerValue(s.request, host, name), func(c rune) bool { return c == ' ' || c == '\t' })
		lines = append(lines, name+":"+strings.Join(words, " "))
	}
	return strings.Join(append(lines, "", strings.Join(s.signedHeaders, ";"), s.payloadHash), "\n")
}

// headerValue returns a header as the client sent it, even if net/http has removed it from r.Header.
func headerValue(r *http.Request, host, name string) string {
	value := strings.Join(r.Header.Values(name), ",")
	switch name {
	case "host":
		return host
	case "transfer-encoding":
		return strings.Join(r.TransferEncoding, ",")
	case "content-length":
		return cmp.Or(value, strconv.FormatInt(r.ContentLength, 10))
	case "expect":
		return cmp.Or(value, "100-continue")
	}
	return value
}

var pathUnescaper = strings.NewReplacer("+", "%20", "%2F", "/")

// EscapePath percent-encodes every byte except the slash and the unreserved characters of RFC 3986.
func EscapePath(path string) string { return pathUnescaper.Replace(url.QueryEscape(path)) }

func hmacSHA256(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

func hexSHA256(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}
