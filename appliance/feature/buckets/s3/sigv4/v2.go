package sigv4

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"maps"
	"net/http"
	"net/mail"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"redhen/appliance/feature/buckets/s3/s3error"
)

// v2Subresources lists the query parameters that version 2 signs, in sorted order. It must have
// every parameter that selects an operation which changes something.
var v2Subresources = strings.Fields(`acl cors delete lifecycle location logging notification partNumber policy requestPayment
	response-cache-control response-content-disposition response-content-encoding response-content-language
	response-content-type response-expires tagging torrent uploadId uploads versionId versioning versions website`)

// parseV2 parses a signature of version 2, with which boto3 presigns by default. credentials is the
// text KEY:SIGNATURE of the Authorization header.
func (s *Signature) parseV2(credentials string) (err error) {
	header, err := s.v2Header()
	if err != nil {
		return err
	}
	date := header.Get("Date")
	if s.IsPresigned {
		s.AccessKeyID, s.value, date = s.Query.Get("AWSAccessKeyId"), s.Query.Get("Signature"), s.Query.Get("Expires")
		var seconds uint64
		seconds, err = strconv.ParseUint(date, 10, 48)
		s.expiresAt = time.Unix(int64(seconds), 0)
		for _, name := range []string{"AWSAccessKeyId", "Signature", "Expires"} {
			s.Query.Del(name)
		}
	} else {
		s.AccessKeyID, s.value, _ = strings.Cut(credentials, ":")
		if s.signedAt, err = mail.ParseDate(cmp.Or(header.Get("X-Amz-Date"), date)); header.Get("X-Amz-Date") != "" {
			date = ""
		}
	}
	if err != nil || s.AccessKeyID == "" || s.value == "" {
		return s3error.AccessDenied.Withf("Signature Version 2 needs an access key, a signature, and a valid Date header or Expires parameter.")
	}
	s.Region, s.payloadHash = "us-east-1", cmp.Or(s.payloadHash, unsignedPayload)
	s.v2Lines = []string{s.request.Method, header.Get("Content-Md5"), header.Get("Content-Type"), date}
	for _, name := range slices.SortedFunc(maps.Keys(header), func(a, b string) int { return cmp.Compare(strings.ToLower(a), strings.ToLower(b)) }) {
		if strings.HasPrefix(name, "X-Amz-") {
			s.v2Lines = append(s.v2Lines, strings.ToLower(name)+":"+header.Get(name))
		}
	}
	return nil
}

// v2Header returns the request's headers and those in its query, with one value each. It rejects
// whatever would let two different requests have the same string to sign.
func (s *Signature) v2Header() (http.Header, error) {
	header := http.Header{}
	for name, values := range s.request.Header {
		header.Set(name, strings.Join(values, ","))
	}
	for name, values := range s.Query {
		if !IsHeaderParam(name) {
			continue
		}
		value := strings.TrimSpace(values[0])
		if len(values) > 1 || !httpguts.ValidHeaderFieldName(name) || strings.Contains(value, "\n") || header.Values(name) != nil && header.Get(name) != value {
			return nil, s3error.SignatureDoesNotMatch.Withf("The header %.100q must have the one value that was signed.", name)
		}
		values[0] = value
		header.Set(name, value)
	}
	return header, nil
}

func (s *Signature) verifyV2(secret, hostBucket string) error {
	var params []string
	for _, name := range v2Subresources {
		for _, value := range s.Query[name] {
			if value != "" {
				value = "=" + value
			}
			params = append(params, name+value)
		}
	}
	path, query := s.request.URL.EscapedPath(), ""
	if hostBucket != "" {
		path = "/" + hostBucket + path
	}
	if len(params) > 0 {
		query = "?" + strings.Join(params, "&")
	}
	matches := func(path string) bool {
		return hmac.Equal([]byte(s.value), []byte(signV2(secret, strings.Join(s.v2Lines, "\n")+"\n"+path+query)))
	}
	if matches(path) || strings.Count(path, "/") == 1 && matches(path+"/") { // boto3 signs /BUCKET as /BUCKET/
		return nil
	}
	return errWrongSignature
}

func signV2(secret, text string) string {
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
