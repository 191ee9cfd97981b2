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

// testUser has an account, and an app with a password of its own.
type testUser struct{ login, appPassword string }

// userClient is a person's app at one box. It keeps its connections, and is safe for concurrent use.
type userClient struct {
	testUser
	baseURL    string // of the box, without a slash at the end
	httpClient *http.Client
}

func newHTTPClient() *http.Client {
	return &http.Client{Timeout: waitTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: 256, ReadBufferSize: 256 << 10, WriteBufferSize: 256 << 10}}
}

func (p testUser) clientFor(b *testBox) userClient { return userClient{p, b.URL(), newHTTPClient()} }

// randomData is bytes that nobody has yet, and that cannot be packed.
func randomData(size int64) *io.LimitedReader {
	var seed [32]byte
	rand.Read(seed[:]) // never fails
	return &io.LimitedReader{R: mathrand.NewChaCha8(seed), N: size}
}

// doRequest sends a request, which must succeed, and reads all of the answer.
func doRequest(client *http.Client, req *http.Request, into io.Writer) (http.Header, error) {
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		errorBody, _ := io.ReadAll(io.LimitReader(resp.Body, 300)) // the status says enough, too
		return nil, fmt.Errorf("%s %s: %s: %s", req.Method, req.URL, resp.Status, errorBody)
	}
	_, err = io.Copy(struct{ io.Writer }{into}, resp.Body)
	return resp.Header, err
}

func httpGet(client *http.Client, address string, into io.Writer) error {
	req, err := http.NewRequest(http.MethodGet, address, nil)
	if err == nil {
		_, err = doRequest(client, req, into)
	}
	return err
}

// davRequest sends a request about a path among the person's files; body may be nil.
func (d userClient) davRequest(method, path string, body *io.LimitedReader, into io.Writer) (http.Header, error) {
	req, err := http.NewRequest(method, d.baseURL+(&url.URL{Path: "/dav/" + d.login + "/" + path}).EscapedPath(), nil)
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Body, req.ContentLength = io.NopCloser(body), body.N
	}
	if method == "PROPFIND" {
		req.Header.Set("Depth", "1")
	}
	req.SetBasicAuth(d.login, d.appPassword)
	return doRequest(d.httpClient, req, into)
}

func (d userClient) davRequestNoBody(method, path string, into io.Writer) error {
	_, err := d.davRequest(method, path, nil, into)
	return err
}

func (d userClient) checkExists(path string) error {
	return d.davRequestNoBody("PROPFIND", path, io.Discard)
}

// putFile writes a file, in however many houses.
func (d userClient) putFile(path string, body *io.LimitedReader) error {
	_, err := d.davRequest(http.MethodPut, path, body, io.Discard)
	return err
}

// putDurable writes a file, which must be answered as kept in more than one house.
func (d userClient) putDurable(path string, body *io.LimitedReader) error {
	header, err := d.davRequest(http.MethodPut, path, body, io.Discard)
	if copies := header.Get("Redhen-Kept"); err == nil && copies < "2" {
		err = fmt.Errorf("%s is kept in %q houses", path, copies)
	}
	return err
}

// newWebSession is a client with a session of the person.
func (d userClient) newWebSession(t *testing.T) *http.Client {
	client := newHTTPClient()
	client.Jar, _ = cookiejar.New(nil) // never fails
	form := url.Values{"login": {d.login}, "password": {testPassword}}
	req, err := http.NewRequest(http.MethodPost, d.baseURL+"/login", strings.NewReader(form.Encode()))
	must(t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Origin", d.baseURL)
	_, err = doRequest(client, req, io.Discard)
	must(t, err)
	return client
}

// folderPageURL is where the pages show a folder of the person.
func (d userClient) folderPageURL(folder string) string {
	return d.baseURL + "/files/" + d.login + "/" + folder
}
