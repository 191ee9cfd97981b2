package sigv4

import (
	"bufio"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/buckets/s3/s3error"
)

// boto3 1.43 signed these requests with exampleSecret at exampleTime. The links last an hour.
const (
	v2End  = "&Expires=1369357200 HTTP/1.1\nHost: box.example\n\n"
	v2Date = " HTTP/1.1\nHost: box.example\nDate: Fri, 24 May 2013 00:00:00 GMT\n"

	v2Get = "GET /eggs/a%20b/%C3%BC%2B~.txt?response-content-disposition=attachment%3B%20filename%3D%22a%20b%22" +
		"&AWSAccessKeyId=KEY&Signature=AtwO%2B%2B%2FSdAigtp1YXC0mlfRnbIc%3D" + v2End
	v2Put = "PUT /eggs/a?AWSAccessKeyId=KEY&Signature=dmIandGn7RlMox30caUQ8d3RbgY%3D" +
		"&content-type=text%2Fplain&x-amz-acl=private&x-amz-meta-hen=red" + v2End
	v2List      = "GET /eggs?list-type=2&encoding-type=url&AWSAccessKeyId=KEY&Signature=U31f1%2FdTptPPrArsYPjn9ynyscs%3D" + v2End
	v2Part      = "PUT /eggs/a?uploadId=u&partNumber=1&AWSAccessKeyId=KEY&Signature=zfmambmPM5PFMpirnDSO5HAfn%2BU%3D" + v2End
	v2HostStyle = "GET /a?AWSAccessKeyId=KEY&Signature=8Fhh6GYPbwbRbjwjMqAZ91lFxbQ%3D" + v2End
	v2Create    = "PUT /eggs" + v2Date + "x-amz-acl: public-read\nAuthorization: AWS KEY:KWnokvS2EOKXG54p6by6ybWDN5o=\n\n"
	v2CORS      = "GET /eggs?cors" + v2Date + "Authorization: AWS KEY:jKMUYO8uGge2CQR7f8iCJbomh6o=\n\n"
)

var v2Examples = []string{v2Get, v2Put, v2List, v2Part, v2Create, v2CORS}

func verifyV2Text(request, hostBucket string, age time.Duration) (*Signature, error) {
	r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(request)))
	if err != nil {
		return nil, err
	}
	s, err := Parse(r)
	if err != nil {
		return nil, err
	}
	return s, s.Verify(exampleSecret, hostBucket, exampleTime.Add(age))
}

func TestVerifyV2_AcceptsWhatBoto3Signs(t *testing.T) {
	withHeaders := strings.Replace(v2Put, "Host:", "Content-Type: text/plain\nx-amz-acl: private\nHost:", 1)
	for _, request := range append([]string{withHeaders}, v2Examples...) {
		if _, err := verifyV2Text(request, "", maxClockSkew); err != nil {
			t.Errorf("%s: %v", request, err)
		}
	}
}

func TestVerifyV2_CoversTheBucketInTheHostName(t *testing.T) {
	for _, c := range []struct {
		request, bucket string
		isValid         bool
	}{{v2HostStyle, "eggs", true}, {v2HostStyle, "hens", false}, {v2HostStyle, "", false}, {v2Get, "hens", false}} {
		if _, err := verifyV2Text(c.request, c.bucket, 0); (err == nil) != c.isValid {
			t.Errorf("%.20s in the bucket %q: %v", c.request, c.bucket, err)
		}
	}
}

func TestVerifyV2_RejectsAlteredRequests(t *testing.T) {
	const mismatch = s3error.SignatureDoesNotMatch
	for _, c := range []struct {
		request, old, new string
		age               time.Duration
		want              s3error.Code
	}{
		{v2Get, "", "", time.Hour + time.Second, s3error.AccessDenied},
		{v2Get, "1369357200", "1369357201", 0, mismatch},
		{v2Get, "1369357200", "-1", 0, s3error.AccessDenied},
		{v2Get, "GET", "DELETE", 0, mismatch},
		{v2Get, "?", "?response-content-type=text/html&", 0, mismatch},
		{v2Get, "Host:", "Authorization: AWS a:b\nHost:", 0, s3error.InvalidArgument},
		{v2Put, "?", "?x-amz-copy-source=a/b&", 0, mismatch},
		{v2Put, "?", "?X-Amz-Acl=public-read&", 0, mismatch},
		{v2Put, "Host:", "x-amz-copy-source: a/b\nHost:", 0, mismatch},
		{v2Put, "Host:", "Content-Type: text/html\nHost:", 0, mismatch},
		{v2Put, "&x-amz-meta-hen=", "%0Ax-amz-meta-hen:", 0, mismatch},
		{v2Part, "partNumber=1", "partNumber=2&partNumber=1", 0, mismatch},
		{v2Create, "", "", 16 * time.Minute, s3error.RequestTimeTooSkewed},
		{v2Create, "/eggs", "/eggs?acl", 0, mismatch},
		{v2Create, "Date:", "Data:", 0, s3error.AccessDenied},
	} {
		if _, err := verifyV2Text(strings.Replace(c.request, c.old, c.new, 1), "", c.age); s3error.CodeOf(err) != c.want {
			t.Errorf("%q replaced by %q at age %v: got %v, want %s", c.old, c.new, c.age, err, c.want)
		}
	}
}

func FuzzVerifyV2(f *testing.F) {
	meaning := func(s *Signature) string {
		h, _ := s.v2Header()
		return strings.Join([]string{s.request.Method, strings.TrimSuffix(s.request.URL.Path, "/"), s.Query.Get("uploadId"), s.expiresAt.String(),
			h.Get("Content-Type"), h.Get("X-Amz-Acl"), h.Get("X-Amz-Meta-Hen"), h.Get("X-Amz-Copy-Source")}, "|")
	}
	var signed []string
	for _, request := range v2Examples {
		f.Add(request)
		s, _ := verifyV2Text(request, "", 0)
		signed = append(signed, meaning(s))
	}
	f.Fuzz(func(t *testing.T, request string) {
		if s, err := verifyV2Text(request, "", 0); err == nil && !slices.Contains(signed, meaning(s)) {
			t.Errorf("accepted %q, which was not signed", meaning(s))
		}
	})
}
