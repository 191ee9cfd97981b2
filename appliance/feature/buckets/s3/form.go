package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"

	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/feature/buckets/s3/sigv4"
	"redhen/raftnode"
)

// maxFormBytes limits the part of a form upload that precedes the file.
const maxFormBytes = 64 << 10

var errMalformedForm = s3error.MalformedPOSTRequest.Withf("The form must have at most %d KiB of fields, followed by the field file.", maxFormBytes>>10)

func isFormUpload(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "multipart/form-data")
}

// readForm reads the fields of a form up to the file, which it returns unread. The names of the fields
// are in lower case. Like S3, it joins repeated fields and expands ${filename} in the key.
func readForm(contentType string, body io.Reader) (fields map[string]string, file io.Reader, err error) {
	_, params, _ := mime.ParseMediaType(contentType) // without a boundary, the first part fails
	limited := &io.LimitedReader{R: body, N: maxFormBytes}
	parts, fields := multipart.NewReader(limited, params["boundary"]), map[string]string{}
	for {
		part, err := parts.NextRawPart()
		if err != nil {
			return nil, nil, errMalformedForm
		}
		name := strings.ToLower(part.FormName())
		if name == "file" {
			limited.N = math.MaxInt64
			filename := part.FileName()[strings.LastIndexByte(part.FileName(), '\\')+1:]
			if strings.Count(fields["key"], "${filename}")*len(filename) > maxFormBytes {
				return nil, nil, errMalformedForm
			}
			fields["key"] = strings.ReplaceAll(fields["key"], "${filename}", filename)
			return fields, part, nil
		}
		value, err := io.ReadAll(part)
		if err != nil {
			return nil, nil, errMalformedForm
		}
		if earlier, ok := fields[name]; ok {
			value = append([]byte(earlier+","), value...)
		}
		fields[name] = string(value)
	}
}

// postObject stores the file of an HTML form whose policy has been signed.
func (q *request) postObject() error {
	fields, file, err := readForm(q.r.Header.Get("Content-Type"), client{q})
	if err != nil {
		return err
	}
	allowed, err := q.authorizeForm(fields)
	if err != nil {
		return err
	}
	m, metadataErr := parseMetadata(q.header)
	requested, checksumErr := parseChecksumRequest(q.header)
	body, bodyErr := q.verifyPayload(sigv4.Payload{Reader: &formFile{file: file, policy: allowed}, Size: -1}, requested)
	if err := cmp.Or(checkKey(q.key), checkHeaders(q.header), q.checkACL(), metadataErr, checksumErr, bodyErr); err != nil {
		return err
	}
	o, err := q.storeContent(body, m)
	if err == nil {
		_, err = q.commitObject(raftnode.ObjectWrite{Put: &o})
	}
	if err != nil {
		return err
	}
	q.setPutHeaders(o)
	return q.sendFormResult(fields, quoteETag(o.ETag))
}

// authorizeForm verifies the signature and the policy of a form, and opens the bucket. The fields
// become the request's key and headers.
func (q *request) authorizeForm(fields map[string]string) (p policy, err error) {
	keyID, err := sigv4.FormAccessKeyID(fields)
	if err != nil {
		return p, err
	}
	if err := q.useAccessKey(keyID, func(secret string) error { return sigv4.VerifyForm(fields, secret) }); err != nil {
		return p, err
	}
	if err := q.resolveAddress(); err != nil {
		return p, err
	}
	if q.key != "" || fields["key"] == "" {
		return p, s3error.InvalidArgument.Withf("Post the form to the bucket's address, with the field key before the file.")
	}
	q.key, fields["bucket"], q.header = fields["key"], q.bucketName, http.Header{}
	if p, err = parsePolicy(fields["policy"]); err != nil {
		return p, err
	}
	if err := p.check(fields, q.cfg.Node.AgreedTime()); err != nil {
		return p, err
	}
	for name, value := range fields {
		if name == "tagging" && value != "" {
			if value, err = tagsFromXML(value); err != nil {
				return p, err
			}
		}
		if name == "acl" || name == "tagging" {
			name = "x-amz-" + name
		}
		q.header.Add(name, value)
	}
	q.store, err = q.openStore(q.bucketName, true)
	return p, err
}

// formFile reads the file of a form, and fails unless it is complete and has a size that the policy
// allows.
type formFile struct {
	file   io.Reader
	policy policy
	size   int64
}

// Read implements io.Reader.
func (f *formFile) Read(p []byte) (int, error) {
	n, err := f.file.Read(p)
	switch f.size += int64(n); {
	case f.size > f.policy.maxSize:
		return 0, s3error.EntityTooLarge.Withf("The policy allows at most %d bytes.", f.policy.maxSize)
	case err == io.EOF && f.size < f.policy.minSize:
		return 0, s3error.EntityTooSmall.Withf("The policy requires at least %d bytes.", f.policy.minSize)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return 0, errIncompleteBody
	}
	return n, err
}

// sendFormResult sends the redirect or the status that the form asks for.
func (q *request) sendFormResult(fields map[string]string, etag string) error {
	target, err := url.Parse(cmp.Or(fields["success_action_redirect"], fields["redirect"]))
	if err == nil && (target.Scheme == "http" || target.Scheme == "https") {
		result := fmt.Sprintf("&bucket=%s&key=%s&etag=%s", q.bucketName, url.QueryEscape(q.key), url.QueryEscape(etag))
		target.RawQuery = strings.TrimPrefix(target.RawQuery+result, "&")
		http.Redirect(q.w, q.r, target.String(), http.StatusSeeOther)
		return nil
	}
	scheme := "https://"
	if q.r.TLS == nil && q.r.Header.Get("X-Forwarded-Proto") != "https" {
		scheme = "http://"
	}
	location := scheme + q.r.Host + strings.TrimSuffix(q.r.URL.EscapedPath(), "/") + "/" + sigv4.EscapePath(q.key)
	q.w.Header().Set("Location", location)
	switch fields["success_action_status"] {
	case "200":
	case "201":
		q.beginXML(http.StatusCreated)
		return q.sendXML("PostResponse", struct{ Location, Bucket, Key, ETag string }{location, q.bucketName, q.key, etag})
	default:
		q.w.WriteHeader(http.StatusNoContent)
	}
	return nil
}
