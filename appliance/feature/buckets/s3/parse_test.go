//go:build long

package s3

import (
	"encoding/base64"
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/buckets/s3/sigv4"
)

func FuzzParseRange(f *testing.F) {
	for _, seed := range []string{"bytes=2-5", "bytes=-20", "bytes=10-", "bytes=0-99999999999999999999", "bytes=0-1,3-4"} {
		f.Add(seed, uint32(10))
	}
	f.Fuzz(func(t *testing.T, header string, size uint32) {
		first, last, ok := parseRange(header)
		if r := clipRange(first, last, int64(size)); ok && r.length != 0 && (r.start < 0 || r.length < 0 || r.length > int64(size)-r.start) {
			t.Errorf("%+v is outside the object", r)
		}
	})
}

func FuzzParseCopySource(f *testing.F) {
	f.Add("a+b %25/../?versionId=1")
	f.Fuzz(func(t *testing.T, key string) {
		parseCopySource(key) // must not panic
		_, got, err := parseCopySource("/eggs/" + sigv4.EscapePath(key))
		if isValid := key != "" && checkKey(key) == nil; isValid != (err == nil) || isValid && got != key {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func FuzzParseHeaders(f *testing.F) {
	f.Add("X-Amz-Meta-Hen", "red\r\n")
	f.Add("X-Amz-Checksum-", "AAAA")
	f.Add("X-Amz-Trailer", "x-amz-checksum-crc32")
	f.Add(fieldChecksum, "1")
	f.Fuzz(func(t *testing.T, name, value string) {
		h := http.Header{name: {value}}
		if m, _ := parseMetadata(h); len(m) != len(m.headers()) || len(m) > 0 && strings.Contains(string(m[strings.ToLower(name)]), "\n") {
			t.Errorf("stored %q", m)
		}
		if c, err := parseChecksumRequest(h); err == nil && (c.want != "" || c.isInTrailer) && c.algorithm.New() == nil {
			t.Errorf("accepted %+v, which cannot be verified", c)
		}
	})
}

func FuzzXMLBodies(f *testing.F) {
	f.Add([]byte(`<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"00"</ETag></Part></CompleteMultipartUpload>`))
	f.Add([]byte(`<Delete><Object><Key>a</Key><Size>0</Size></Object></Delete>`))
	f.Fuzz(func(t *testing.T, body []byte) {
		var parts partList
		if xml.Unmarshal(body, &parts) == nil && parts.validate() == nil && !etagPattern.MatchString(parts.etag()) {
			t.Errorf("invalid ETag %q", parts.etag())
		}
		var deletions deleteRequest
		xml.Unmarshal(body, &deletions) // a partial result is also worth checking
		for _, d := range deletions.Objects {
			if p, err := d.parse(); err == nil && (p == precondition{}) && d.ETag+d.Size+d.LastModifiedTime != "" {
				t.Errorf("the conditions of %+v were dropped", d)
			}
		}
	})
}

func TestSendWhenDone_SendsSpacesAndThenTheError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := httptest.NewRecorder()
		q := &request{ctx: t.Context(), w: w}
		q.sendError(q.translateError(q.sendWhenDone("Result", func() (any, error) {
			time.Sleep(2*keepAliveInterval + time.Second)
			return nil, errNoSuchUpload
		})))
		if w.Code != http.StatusOK || !w.Flushed || !strings.HasPrefix(w.Body.String(), xml.Header+"  <Error><Code>NoSuchUpload<") {
			t.Errorf("got %d %s", w.Code, w.Body)
		}
	})
}

func FuzzReadForm(f *testing.F) {
	const field = "--b\r\nContent-Disposition: form-data; name="
	f.Add(field + "Key\r\n\r\n${filename}\r\n" + field + "file; filename=a\r\n\r\negg\r\n--b--")
	f.Add(strings.Repeat(field+"a\r\n\r\n\r\n", 2000) + field + "file\r\n\r\n")
	f.Add("--b\r\n" + strings.Repeat("A: b\r\n", 20_000))
	f.Fuzz(func(t *testing.T, body string) {
		r := strings.NewReader(body)
		_, file, err := readForm("multipart/form-data; boundary=b", r)
		if n := len(body) - r.Len(); n > maxFormBytes {
			t.Errorf("read %d bytes before the file", n)
		}
		if err == nil {
			io.Copy(io.Discard, file) // must not panic
		}
	})
}

func FuzzParsePolicy(f *testing.F) {
	f.Add(`{"expiration": "2100-01-01T00:00:00Z", "conditions": [{"key": "a"}, ["starts-with", "$Key", ""], ["content-length-range", 0, "9"]]}`)
	f.Add(`{"expiration": "2100-01-01T00:00:00.000Z", "conditions": [["content-length-range", -1, 1e99], [], null]}`)
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parsePolicy(base64.StdEncoding.EncodeToString([]byte(text)))
		if err == nil && (p.minSize < 0 || p.maxSize < 0 || p.check(map[string]string{"UNNAMED": ""}, time.Time{}) == nil) {
			t.Errorf("%+v allows too much", p)
		}
	})
}

func FuzzEscapeNonXML(f *testing.F) {
	f.Add("a\x01&#x1;&#31;&#xFFFFFFFF;&#0;&amp;#1;")
	f.Fuzz(func(t *testing.T, text string) {
		if got := escapeNonXML([]byte(text)); strings.ContainsAny(string(got), nonXMLRunes) || len(got) > 4*len(text) {
			t.Errorf("got %q", got)
		}
	})
}
