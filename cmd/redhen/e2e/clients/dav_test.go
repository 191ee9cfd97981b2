//go:build e2e

package clients

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/files/fileapi"
	"redhen/cmd/redhen/boxproc"
)

// fileHash is the SHA-256 hash by which the tests identify the content of a file.
type fileHash = [sha256.Size]byte

// davResponse is the response of a box to a WebDAV request.
type davResponse struct {
	statusCode int
	header     http.Header
	body       string   // empty for a successful GET
	hash       fileHash // of the file's content
	elapsed    time.Duration
}

// copies returns the number of houses that store the write according to the response, or -1 if the
// response does not say.
func (r davResponse) copies() int {
	n, err := strconv.Atoi(r.header.Get("Redhen-Kept"))
	if err != nil {
		return -1
	}
	return n
}

// String returns the status code, the duration and the body.
func (r davResponse) String() string {
	return fmt.Sprintf("%d after %.1f s: %s", r.statusCode, r.elapsed.Seconds(), strings.TrimSpace(r.body))
}

// davURL returns the WebDAV URL of the test user's files at a box.
func davURL(b *boxproc.Box) string { return b.URL() + "/dav/" + testUser }

// davRequest sends a WebDAV request as the test user to box i. The body of a successful GET is
// hashed instead of stored. The headers are pairs of a name and a value.
func (c *testCircle) davRequest(ctx context.Context, i int, method, file string, body io.Reader, headers ...string) (a davResponse, err error) {
	began := time.Now()
	req, err := http.NewRequestWithContext(ctx, method, davURL(c.boxes[i])+(&url.URL{Path: "/" + file}).EscapedPath(), body)
	if err != nil {
		return a, err
	}
	req.SetBasicAuth(testUser, c.appPassword)
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return a, err
	}
	defer resp.Body.Close()
	a.statusCode, a.header = resp.StatusCode, resp.Header
	h := sha256.New()
	var respBody bytes.Buffer
	var into io.Writer = h
	if method != http.MethodGet || resp.StatusCode >= 300 {
		into = &respBody
	}
	_, err = io.Copy(into, resp.Body)
	a.body, a.hash, a.elapsed = respBody.String(), fileHash(h.Sum(nil)), time.Since(began)
	return a, err
}

// seededReader is a stream of pseudo-random bytes that are hashed as they are read.
type seededReader struct {
	io.Reader
	hash func() fileHash
}

// newSeededReader returns a stream of n bytes that are generated from seed.
func newSeededReader(seed uint64, n int64) *seededReader {
	var key [32]byte
	key[0], key[1], key[2] = byte(seed), byte(seed>>8), byte(seed>>16)
	h := sha256.New()
	return &seededReader{Reader: io.TeeReader(io.LimitReader(rand.NewChaCha8(key), n), h), hash: func() fileHash { return fileHash(h.Sum(nil)) }}
}

// putFile writes a generated file and fails the test unless the write succeeds. It returns the
// response with the hash of the file.
func (c *testCircle) putFile(i int, file string, seed uint64, size int64) davResponse {
	c.t.Helper()
	src := newSeededReader(seed, size)
	a, err := c.davRequest(c.ctx, i, http.MethodPut, file, src)
	if err != nil || a.statusCode != http.StatusCreated && a.statusCode != http.StatusNoContent {
		c.t.Fatalf("PUT %s at %s: %v, %v", file, boxNames()[i], a, err)
	}
	a.hash = src.hash()
	return a
}

// putDurable writes a file repeatedly until the box reports two copies, and returns that response.
// Even when writes are being committed, a slow machine may take longer for a write than the box
// waits for it.
func (c *testCircle) putDurable(i int, file string, seed uint64, size int64) (a davResponse) {
	c.t.Helper()
	c.eventually(file+" is kept in two houses", func(context.Context) error {
		if a = c.putFile(i, file, seed, size); a.copies() < 2 {
			return fmt.Errorf("PUT %s at %s: %v, kept in %d houses", file, boxNames()[i], a, a.copies())
		}
		return nil
	})
	return a
}

// downloadHash downloads a file and returns its hash. It retries once after a failure.
func (c *testCircle) downloadHash(ctx context.Context, i int, file string) (fileHash, error) {
	var last error
	for range 2 {
		a, err := c.davRequest(ctx, i, http.MethodGet, file, nil)
		if err == nil && a.statusCode == http.StatusOK {
			return a.hash, nil
		}
		last = errors.Join(err, fmt.Errorf("GET %s at %s: %v", file, boxNames()[i], a))
	}
	return fileHash{}, last
}

// wantFile checks that a file has the wanted hash at box i.
func (c *testCircle) wantFile(i int, file string, want fileHash) {
	c.t.Helper()
	if got, err := c.downloadHash(c.ctx, i, file); err != nil || got != want {
		c.t.Errorf("%s at %s: %x, %v; want %x", file, boxNames()[i], got[:4], err, want[:4])
	}
}

// hashRemoteTree downloads and hashes everything under a directory at box i. Folders have a zero
// hash.
func (c *testCircle) hashRemoteTree(i int, dir string) map[string]fileHash {
	c.t.Helper()
	all := map[string]fileHash{}
	entries, err := fileapi.SpaceTree(c.boxes[i].Client, testUser).List(c.ctx, "/"+dir)
	if err != nil {
		c.t.Fatalf("list %s: %v", dir, err)
	}
	for _, e := range entries {
		file := path.Join(dir, e.Name)
		all[file] = fileHash{}
		if e.IsDir {
			for name, s := range c.hashRemoteTree(i, file) {
				all[name] = s
			}
			continue
		}
		if all[file], err = c.downloadHash(c.ctx, i, file); err != nil {
			c.t.Error(err)
		}
	}
	return all
}

func hashString(text string) fileHash { return sha256.Sum256([]byte(text)) }
