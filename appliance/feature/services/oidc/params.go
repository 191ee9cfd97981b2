package oidc

import (
	"io"
	"mime"
	"net/http"
	"net/url"
	"time"
)

const formContentType = "application/x-www-form-urlencoded"

// parseParams parses a query or a form. No parameter may occur twice (RFC 6749 §3.1).
func parseParams(encoded string) (url.Values, error) {
	if len(encoded) > MaxRequestBytes {
		return nil, invalidRequest("The request is too long.")
	}
	params, err := url.ParseQuery(encoded)
	if err != nil {
		return nil, invalidRequest("The parameters are not correctly URL-encoded.")
	}
	for _, values := range params {
		if len(values) > 1 {
			return nil, invalidRequest("A parameter occurs more than once.")
		}
	}
	return params, nil
}

// readForm returns the parameters in the body of a POST request.
func readForm(w http.ResponseWriter, r *http.Request) (url.Values, error) {
	if mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); r.Method != http.MethodPost || mediaType != formContentType {
		return nil, invalidRequest("The request must be a POST of " + formContentType + ".")
	}
	controller := http.NewResponseController(w)
	controller.SetReadDeadline(time.Now().Add(requestTimeout)) // not every connection supports deadlines
	body, err := io.ReadAll(io.LimitReader(r.Body, MaxRequestBytes+1))
	if err != nil {
		return nil, invalidRequest("The request body is incomplete.")
	}
	controller.SetReadDeadline(time.Time{})
	return parseParams(string(body))
}
