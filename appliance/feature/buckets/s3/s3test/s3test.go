// Package s3test signs S3 requests for tests and benchmarks. It shares no code with the verifier.
package s3test

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Region is the region of all signatures.
const Region = "us-east-1"

// Sign adds a Signature Version 4 to the headers of r. The payload is unsigned unless r has an
// x-amz-content-sha256 header.
func Sign(r *http.Request, accessKeyID, secret string) {
	now := time.Now().UTC().Format("20060102T150405Z")
	payload := cmp.Or(r.Header.Get("X-Amz-Content-Sha256"), "UNSIGNED-PAYLOAD")
	r.Header.Set("X-Amz-Date", now)
	r.Header.Set("X-Amz-Content-Sha256", payload)
	names := []string{"host"}
	for name := range r.Header {
		if strings.HasPrefix(name, "X-Amz-") {
			names = append(names, strings.ToLower(name))
		}
	}
	slices.Sort(names)
	lines := []string{r.Method, r.URL.EscapedPath(), strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20"), "host:" + r.Host}
	for _, name := range names[1:] {
		lines = append(lines, name+":"+r.Header.Get(name))
	}
	signedHeaders, scope := strings.Join(names, ";"), now[:8]+"/"+Region+"/s3/aws4_request"
	requestHash := sha256.Sum256([]byte(strings.Join(append(lines, "", signedHeaders, payload), "\n")))
	sum := Signature(secret, scope, fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, requestHash))
	r.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x", accessKeyID, scope, signedHeaders, sum))
}

// Presign adds a Signature Version 4 to the query of r. It is valid for an hour.
func Presign(r *http.Request, accessKeyID, secret string) {
	now := time.Now().UTC().Format("20060102T150405Z")
	scope := now[:8] + "/" + Region + "/s3/aws4_request"
	r.URL.RawQuery += "&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Expires=3600&X-Amz-SignedHeaders=host&X-Amz-Date=" + now + "&X-Amz-Credential=" + accessKeyID + "/" + scope
	query := strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20")
	requestHash := sha256.Sum256(fmt.Appendf(nil, "%s\n%s\n%s\nhost:%s\n\nhost\nUNSIGNED-PAYLOAD", r.Method, r.URL.EscapedPath(), query, r.Host))
	r.URL.RawQuery = fmt.Sprintf("%s&X-Amz-Signature=%x", query, Signature(secret, scope, fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, requestHash)))
}

// Signature signs text with the key that Signature Version 4 derives from secret and scope.
func Signature(secret, scope, text string) []byte {
	sum := []byte("AWS4" + secret)
	for _, part := range append(strings.Split(scope, "/"), text) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	return sum
}
