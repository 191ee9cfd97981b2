//go:build bench

package bench

import (
	"crypto/rand"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
)

// person has an account, and an app with a password of its own.
type person struct{ login, secret string }

// door is a person's app at one box. It keeps its connections, and is safe for concurrent use.
type door struct {
	person
	base string // of the box, without a slash at the end
	http *http.Client
}

func newClient() *http.Client {
	return &http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: 256, ReadBufferSize: 256 << 10, WriteBufferSize: 256 << 10}}
}

func (p person) at(b *box) door { return door{p, b.URL(), newClient()} }

// noise is bytes that nobody has yet, and that cannot be packed.
func noise(size int64) *io.LimitedReader {
	var seed [32]byte
	rand.Read(seed[:]) // never fails
	return &io.LimitedReader{R: mathrand.NewChaCha8(seed), N: size}
}

// fetch sends a request, which must succeed, and reads all of the answer.
func fetch(client *http.Client, req *http.Request, into io.Writer) (http.Header, error) {
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		said, _ := io.ReadAll(io.LimitReader(resp.Body, 300)) // the status says enough, too
		return nil, fmt.Errorf("%s %s: %s: %s", req.Method, req.URL, resp.Status, said)
	}
	_, err = io.Copy(struct{ io.Writer }{into}, resp.Body)
	return resp.Header, err
}

func get(client *http.Client, address string, into io.Writer) error {
	req, err := http.NewRequest(http.MethodGet, address, nil)
	if err == nil {
		_, err = fetch(client, req, into)
	}
	return err
}

// dav sends a request about a path among the person's files; body may be nil.
func (d door) dav(method, path string, body *io.LimitedReader, into io.Writer) (http.Header, error) {
	req, err := http.NewRequest(method, d.base+(&url.URL{Path: "/dav/" + d.login + "/" + path}).EscapedPath(), nil)
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Body, req.ContentLength = io.NopCloser(body), body.N
	}
	if method == "PROPFIND" {
		req.Header.Set("Depth", "1")
	}
	req.SetBasicAuth(d.login, d.secret)
	return fetch(d.http, req, into)
}

func (d door) ask(method, path string, into io.Writer) error {
	_, err := d.dav(method, path, nil, into)
	return err
}

func (d door) has(path string) error { return d.ask("PROPFIND", path, io.Discard) }

// put writes a file, in however many houses.
func (d door) put(path string, body *io.LimitedReader) error {
	_, err := d.dav(http.MethodPut, path, body, io.Discard)
	return err
}

// putKept writes a file, which must be answered as kept in more than one house.
func (d door) putKept(path string, body *io.LimitedReader) error {
	header, err := d.dav(http.MethodPut, path, body, io.Discard)
	if kept := header.Get("Redhen-Kept"); err == nil && kept < "2" {
		err = fmt.Errorf("%s is kept in %q houses", path, kept)
	}
	return err
}

// loggedIn is a client with a session of the person.
func (d door) loggedIn(t *testing.T) *http.Client {
	client := newClient()
	client.Jar, _ = cookiejar.New(nil) // never fails
	form := url.Values{"login": {d.login}, "password": {password}}
	req, err := http.NewRequest(http.MethodPost, d.base+"/login", strings.NewReader(form.Encode()))
	must(t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Origin", d.base)
	_, err = fetch(client, req, io.Discard)
	must(t, err)
	return client
}

// page is where the pages show a folder of the person.
func (d door) page(folder string) string { return d.base + "/files/" + d.login + "/" + folder }
