package sigv4

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"redhen/appliance/feature/buckets/s3/s3error"
)

// The key and the signatures are Amazon's published examples for Signature Version 4 in S3.
const (
	exampleSecret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
	credential    = "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request"

	presignedRequest = "GET /test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=" + credential +
		"&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host" +
		"&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404 HTTP/1.1\n" +
		"Host: examplebucket.s3.amazonaws.com\n\n"
	chunkedHeaders = "PUT /examplebucket/chunkObject.txt HTTP/1.1\nHost: s3.amazonaws.com\nx-amz-date: 20130524T000000Z\n" +
		"x-amz-storage-class: REDUCED_REDUNDANCY\nContent-Encoding: aws-chunked\nx-amz-decoded-content-length: 66560\n" +
		"Authorization: AWS4-HMAC-SHA256 Credential=" + credential + ",SignedHeaders=content-encoding;host;" +
		"x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class"
	lastChunkSignature = "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9"
)

var (
	exampleTime = time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC)
	exampleData = strings.Repeat("a", 66560)

	chunkedRequest = chunkedHeaders + ";content-length,Signature=4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9\n" +
		"Content-Length: 66824\nx-amz-content-sha256: " + signedChunks + "\n\n" + exampleChunks(
		"ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
		"0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497", lastChunkSignature) + "\r\n"
	trailerRequest = chunkedHeaders + ";x-amz-trailer,Signature=106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e\n" +
		"x-amz-trailer: x-amz-checksum-crc32c\nx-amz-content-sha256: " + signedChunksWithTrailer + "\n\n" + exampleChunks(
		"b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
		"1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
		"2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992") +
		"x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n"
)

func exampleChunks(first, second, last string) string {
	return "10000;chunk-signature=" + first + "\r\n" + exampleData[:65536] + "\r\n400;chunk-signature=" + second + "\r\n" +
		exampleData[65536:] + "\r\n0;chunk-signature=" + last + "\r\n"
}

// verify checks the text of a request at the given age, and returns its decoded body.
func verify(request string, age time.Duration) (string, error) {
	rest := bufio.NewReader(strings.NewReader(request))
	r, err := http.ReadRequest(rest)
	if err != nil {
		return "", err
	}
	s, err := Parse(r)
	if err == nil {
		err = s.Verify(exampleSecret, "", exampleTime.Add(age))
	}
	if err != nil {
		return "", err
	}
	payload, err := s.OpenPayload(iotest.DataErrReader(rest))
	if err != nil {
		return "", err
	}
	data, err := io.ReadAll(payload)
	return string(data), err
}

func TestVerify_AcceptsPublishedExamples(t *testing.T) {
	for request, want := range map[string]string{presignedRequest: "", chunkedRequest: exampleData, trailerRequest: exampleData} {
		if got, err := verify(request, maxClockSkew); err != nil || got != want {
			t.Errorf("%.600s\ngot %d bytes, %v", request, len(got), err)
		}
	}
}

func TestVerify_RejectsAlteredRequests(t *testing.T) {
	for _, c := range []struct {
		request, old, new string
		age               time.Duration
		want              s3error.Code
	}{
		{presignedRequest, "", "", 24*time.Hour + time.Second, s3error.AccessDenied},
		{presignedRequest, "", "", -16 * time.Minute, s3error.AccessDenied},
		{presignedRequest, "86400", "604801", 0, s3error.AuthorizationQueryParametersError},
		{presignedRequest, "86400", "86401", 0, s3error.SignatureDoesNotMatch},
		{presignedRequest, "GET", "PUT", 0, s3error.SignatureDoesNotMatch},
		{presignedRequest, "/test", "//test", 0, s3error.SignatureDoesNotMatch},
		{presignedRequest, "Host:", "x-amz-copy-source: a/b\nHost:", 0, s3error.AccessDenied},
		{presignedRequest, "X-Amz-Algorithm", "AWSAccessKeyId", 0, s3error.AccessDenied},
		{chunkedRequest, "", "", 16 * time.Minute, s3error.RequestTimeTooSkewed},
		{chunkedRequest, "host;", "", 0, s3error.AuthorizationHeaderMalformed},
		{chunkedRequest, "aaaaa", "aaaab", 0, s3error.SignatureDoesNotMatch},
		{chunkedRequest, "\n400;", "\n0;", 0, s3error.SignatureDoesNotMatch},
		{chunkedRequest, "0;chunk-signature=" + lastChunkSignature + "\r\n\r\n", "", 0, s3error.IncompleteBody},
		{chunkedRequest + "more", "", "", 0, s3error.MalformedTrailer},
		{trailerRequest, "sOO8", "sOO9", 0, s3error.SignatureDoesNotMatch},
	} {
		if _, err := verify(strings.Replace(c.request, c.old, c.new, 1), c.age); s3error.CodeOf(err) != c.want {
			t.Errorf("%q replaced by %q at age %v: got %v, want %s", c.old, c.new, c.age, err, c.want)
		}
	}
}

func FuzzVerify(f *testing.F) {
	f.Add(presignedRequest)
	f.Add(chunkedRequest[:800])
	f.Add(trailerRequest)
	f.Fuzz(func(t *testing.T, request string) {
		if data, err := verify(request, 0); err == nil && !strings.HasPrefix(request, "GET ") && data != exampleData {
			t.Errorf("accepted %d bytes that were not signed", len(data))
		}
	})
}

func FuzzChunkReader(f *testing.F) {
	f.Add("3\r\nhen\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n")
	f.Add("7fffffffffffffff\r\nhen")
	f.Fuzz(func(t *testing.T, body string) {
		s := &Signature{request: &http.Request{}, payloadHash: unsignedChunksWithTrailer}
		whole, _ := s.OpenPayload(strings.NewReader(body))
		bytewise, _ := s.OpenPayload(iotest.OneByteReader(strings.NewReader(body)))
		want, wantErr := io.ReadAll(whole)
		if got, err := io.ReadAll(bytewise); string(got) != string(want) || s3error.CodeOf(err) != s3error.CodeOf(wantErr) {
			t.Errorf("bytewise: %q, %v; at once: %q, %v", got, err, want, wantErr)
		}
	})
}
