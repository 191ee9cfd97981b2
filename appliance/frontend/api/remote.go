package api

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// NewRemoteClient returns a client that calls a box over the network as its keeper. The address is
// the URL of the box's web pages; without a scheme it means plain HTTP. A box serves only some
// routes in this way.
func NewRemoteClient(address, login, password string) (*Client, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	box, err := url.Parse(address)
	if err != nil || box.Host == "" || box.Scheme != "http" && box.Scheme != "https" {
		return nil, fmt.Errorf("%q is not the address of a box", address)
	}
	return &Client{httpClient: &http.Client{Transport: keeperTransport{box, login, password}}}, nil
}

// keeperTransport sends each request to one box with the keeper's password. Its errors are of type
// [*Error]. It follows no redirect, so the password reaches no other host.
type keeperTransport struct {
	box             *url.URL
	login, password string
}

// RoundTrip implements http.RoundTripper.
func (t keeperTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Scheme, r.URL.Host, r.Host = t.box.Scheme, t.box.Host, t.box.Host
	r.SetBasicAuth(t.login, t.password)
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r) // a proxy would see the password
	if err != nil {
		return nil, &Error{Code: CodeBoxNotRunning, Message: fmt.Sprintf("No response from %s: %v. Check the address, and that the box is on.", t.box.Host, err)}
	}
	kind := resp.Header.Get("Content-Type")
	if kind == "application/json" && resp.StatusCode/100 != 3 {
		return resp, nil
	}
	defer resp.Body.Close()
	reason := "Check the address, and that the box has a current version of redhen."
	if text, err := io.ReadAll(io.LimitReader(resp.Body, 2<<10)); err == nil && strings.HasPrefix(kind, "text/plain") {
		reason = strings.TrimSpace(string(text)) // a box explains a failed login in plain text
	}
	return nil, &Error{Code: CodeBadRequest, Message: fmt.Sprintf("%s did not accept the request (status %d). %s", t.box.Host, resp.StatusCode, reason)}
}
