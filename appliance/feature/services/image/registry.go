package image

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"redhen/appliance/i18n"
)

const (
	// maxResolveTime limits [Resolve], and maxPullTime limits [Source.Save].
	maxResolveTime = 90 * time.Second
	maxPullTime    = 6 * time.Hour
	// maxResumes is how often the download of one blob continues after a broken connection.
	// A connection that has delivered minResumeProgress bytes starts the count again.
	maxResumes        = 5
	minResumeProgress = 1 << 20

	manifestTypes = "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, " +
		"application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json"
)

// CleanReference returns the image reference in a text as people paste it, such as "docker pull
// gitea/gitea:1.22" or the address of a page on Docker Hub. It keeps the prefix "http://".
func CleanReference(text string) (string, error) {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || r == '`' })
	for len(words) > 1 && slices.Contains([]string{"$", "sudo", "docker", "podman", "image", "pull", "image:", "from"}, strings.ToLower(words[0])) {
		words = words[1:]
	}
	ref := strings.NewReplacer(" : ", ":", " :", ":", ": ", ":", " / ", "/", " @ ", "@", " @", "@").Replace(strings.Join(words, " "))
	ref = strings.Trim(ref, "\"'“”„‘’/")
	scheme, rest, hasScheme := strings.Cut(ref, "://")
	if scheme = strings.ToLower(scheme); hasScheme && slices.Contains([]string{"docker", "oci", "https", "http"}, scheme) {
		ref, _, _ = strings.Cut(rest, "?")
	}
	for _, page := range []string{"hub.docker.com/r/", "hub.docker.com/_/"} {
		if repository, ok := strings.CutPrefix(ref, page); ok {
			ref = strings.TrimSuffix(repository, "/tags")
		}
	}
	// Only a tag can have capital letters.
	end := len(ref)
	if i := strings.IndexByte(ref[strings.LastIndexByte(ref, '/')+1:], ':'); i >= 0 {
		end = strings.LastIndexByte(ref, '/') + 1 + i
	}
	ref = strings.ToLower(ref[:end]) + ref[end:]
	if _, err := name.ParseReference(ref); err != nil || len(ref) > 240 || strings.Contains(ref, "..") || strings.Contains(ref, "//") {
		return "", i18n.Refusal("image-reference", "image.reference")
	}
	if hasScheme && scheme == "http" {
		ref = "http://" + ref
	}
	return ref, nil
}

// Resolve finds an image in its registry, without fetching its layers. It accepts what
// [CleanReference] accepts.
func Resolve(ctx context.Context, reference string, o Options) (*Source, error) {
	ctx, cancel := context.WithTimeout(ctx, maxResolveTime)
	defer cancel()
	r, err := connect(ctx, reference, o)
	if err != nil {
		return nil, err
	}
	top, digest, err := r.resolve(ctx)
	if err != nil {
		return nil, err
	}
	s := &Source{origin: r, maxBytes: o.maxBytes(), image: record{}, layers: o.Layers, outageDelay: o.outageDelay}
	if err := s.addManifest(ctx, top); err != nil {
		return nil, err
	}
	return s, s.finish(digest)
}

// registry is a session with the repository of one reference.
type registry struct {
	ref      name.Reference
	client   http.Client
	hasLogin bool
}

// Close does nothing, because each request has its own connection.
func (r *registry) Close() error { return nil }

// connect finds the registry's protocol and logs in.
func connect(ctx context.Context, reference string, o Options) (*registry, error) {
	reference, err := CleanReference(reference)
	if err != nil {
		return nil, err
	}
	reference, wantsHTTP := strings.CutPrefix(reference, "http://")
	// The option makes the library try HTTP after HTTPS. The guard decides whether it may.
	ref, err := name.ParseReference(reference, name.Insecure)
	if err != nil {
		return nil, err
	}
	r := &registry{ref: ref, hasLogin: o.Login != Login{}}
	auth := authn.Anonymous
	if r.hasLogin {
		auth = &authn.Basic{Username: o.Login.Name, Password: o.Login.Password}
	}
	guard := newGuard(ref.Context().RegistryStr(), wantsHTTP, o)
	retrying := &retrier{next: guard, firstDelay: cmp.Or(o.retryDelay, firstRetryDelay)}
	r.client.Transport, err = transport.NewWithContext(ctx, ref.Context().Registry, auth, retrying, []string{ref.Scope(transport.PullScope)})
	return r, r.explain(ctx, err)
}

// resolve returns the manifest that the reference names, and its digest.
func (r *registry) resolve(ctx context.Context) (top manifest, digest string, err error) {
	body, err := r.download(ctx, "manifests/"+r.ref.Identifier())
	if err != nil {
		return top, "", err
	}
	defer body.Close()
	content, err := io.ReadAll(io.LimitReader(body, maxJSONBytes))
	if err != nil {
		return top, "", err
	}
	digest = digestOfBytes(content).String()
	if pinned, ok := r.ref.(name.Digest); ok && pinned.DigestStr() != digest {
		return top, "", damaged(errors.New("the manifest does not match the reference"))
	}
	if err := json.Unmarshal(content, &top); err != nil {
		return top, "", damaged(err)
	}
	return top, digest, nil
}

// get returns a resource of the repository, from the given offset on.
func (r *registry) get(ctx context.Context, path string, offset int64) (io.ReadCloser, error) {
	repo := r.ref.Context()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+repo.RegistryStr()+"/v2/"+repo.RepositoryStr()+"/"+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", manifestTypes+", */*")
	if offset > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	resp, err := r.client.Do(req)
	if err != nil {
		return nil, err
	}
	err = transport.CheckError(resp, http.StatusOK, http.StatusPartialContent)
	if resp.StatusCode == http.StatusOK {
		_, err = io.CopyN(io.Discard, resp.Body, offset) // the registry ignores ranges
	}
	if err != nil {
		resp.Body.Close()
		return nil, err
	}
	return resp.Body, nil
}

func (r *registry) open(ctx context.Context, d v1.Descriptor) (io.ReadCloser, error) {
	path := "blobs/" + d.Digest.String()
	if d.MediaType.IsIndex() || d.MediaType.IsImage() {
		path = "manifests/" + d.Digest.String()
	}
	return r.download(ctx, path)
}

// download returns a resource of the repository. Its errors, also those of reading, have a message.
func (r *registry) download(ctx context.Context, path string) (io.ReadCloser, error) {
	body, err := r.get(ctx, path, 0)
	if err != nil {
		return nil, r.explain(ctx, err)
	}
	return &download{ReadCloser: body, ctx: ctx, registry: r, path: path}, nil
}

// download is a response body that continues where its connection broke.
type download struct {
	io.ReadCloser
	ctx       context.Context
	registry  *registry
	path      string
	offset    int64
	resumes   int
	resumedAt int64 // the offset at which the current connection began
}

func (d *download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	d.offset += int64(n)
	if err == nil || err == io.EOF {
		return n, err
	}
	if d.offset-d.resumedAt >= minResumeProgress {
		d.resumes = 0
	}
	d.resumedAt = d.offset
	if d.resumes++; d.resumes <= maxResumes {
		d.Close()
		var rest io.ReadCloser
		if rest, err = d.registry.get(d.ctx, d.path, d.offset); err == nil {
			d.ReadCloser = rest
		}
	}
	return n, d.registry.explain(d.ctx, err)
}

// explain gives an error from the network or the registry a message. It returns nil for nil.
func (r *registry) explain(ctx context.Context, err error) error {
	if err == nil || errors.Is(ctx.Err(), context.Canceled) {
		return cmp.Or(ctx.Err(), err)
	}
	var status int
	if response, ok := errors.AsType[*transport.Error](err); ok {
		status = response.StatusCode
	}
	_, hasBadCertificate := errors.AsType[*tls.CertificateVerificationError](err)
	wantsLogin := status == http.StatusUnauthorized || status == http.StatusForbidden
	code, key := "registry-unreachable", "image.unreachable"
	switch {
	case wantsLogin && r.hasLogin:
		code, key = "registry-login", "image.login.refused"
	case wantsLogin:
		code, key = "registry-login", "image.login"
	case status == http.StatusNotFound:
		code, key = "image-unknown", "image.unknown"
	case status == http.StatusTooManyRequests:
		code, key = "registry-limit", "image.rate-limit"
	case errors.Is(err, errLocalAddress):
		code, key = "registry-local", "image.local"
	case hasBadCertificate:
		key = "image.certificate"
	case errors.Is(err, errStalled) || ctx.Err() != nil:
		key = "image.slow"
	case status != 0:
		key = "image.failing"
	}
	host := strings.TrimPrefix(r.ref.Context().RegistryStr(), "index.")
	return &i18n.Error{Key: key, StableCode: code, Cause: err, Args: []any{"registry", host, "image", r.ref.String(), "status", status}}
}
