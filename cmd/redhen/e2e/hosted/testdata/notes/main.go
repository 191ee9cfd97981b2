// Command notes is a small hosted program. It appends lines to a file in its volume, and learns
// their authors from the circle's login.
package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"strings"
)

var (
	issuer      = os.Getenv("REDHEN_ISSUER")
	clientID    = os.Getenv("REDHEN_CLIENT_ID")
	redirectURI = os.Getenv("REDHEN_URL") + "/callback"
)

func main() {
	notes, err := os.OpenFile("/data/notes", os.O_CREATE|os.O_APPEND|os.O_WRONLY|os.O_SYNC, 0o600)
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, runtime.GOARCH) })
	http.HandleFunc("GET /secret", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, os.Getenv("NOTES_SECRET")) })
	handle("GET /notes", func(w http.ResponseWriter, _ *http.Request) error {
		content, err := os.ReadFile(notes.Name())
		w.Write(content)
		return err
	})
	handle("POST /notes", func(_ http.ResponseWriter, r *http.Request) error {
		author := "guest"
		if c, err := r.Cookie("author"); err == nil {
			author = c.Value
		}
		_, err := fmt.Fprintf(notes, "%s: %s\n", author, r.FormValue("text"))
		return err
	})
	handle("GET /login", redirectToLogin)
	handle("GET /callback", finishLogin)
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func handle(pattern string, handler func(http.ResponseWriter, *http.Request) error) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := handler(w, r); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
}

type provider struct {
	AuthorizeURL string `json:"authorization_endpoint"`
	TokenURL     string `json:"token_endpoint"`
}

func discover() (provider, error) {
	return decode[provider](http.Get(issuer + "/.well-known/openid-configuration"))
}

func decode[T any](resp *http.Response, err error) (v T, _ error) {
	if err != nil {
		return v, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return v, fmt.Errorf("%s: %s", resp.Request.URL, resp.Status)
	}
	err = json.NewDecoder(resp.Body).Decode(&v)
	return v, err
}

func redirectToLogin(w http.ResponseWriter, r *http.Request) error {
	p, err := discover()
	if err != nil {
		return err
	}
	query := url.Values{"client_id": {clientID}, "redirect_uri": {redirectURI}, "response_type": {"code"}, "scope": {"openid profile"}}
	http.Redirect(w, r, p.AuthorizeURL+"?"+query.Encode(), http.StatusFound)
	return nil
}

// finishLogin trusts the ID token, which comes over TLS (OpenID Connect Core 1.0, 3.1.3.7).
func finishLogin(w http.ResponseWriter, r *http.Request) error {
	p, err := discover()
	if err != nil {
		return err
	}
	tokens, err := decode[map[string]any](http.PostForm(p.TokenURL, url.Values{
		"grant_type": {"authorization_code"}, "code": {r.FormValue("code")}, "redirect_uri": {redirectURI},
		"client_id": {clientID}, "client_secret": {os.Getenv("REDHEN_CLIENT_SECRET")},
	}))
	if err != nil {
		return err
	}
	var claims struct {
		Name string `json:"preferred_username"`
	}
	payload, _ := base64.RawURLEncoding.DecodeString(strings.Split(tokens["id_token"].(string), ".")[1])
	if err := json.Unmarshal(payload, &claims); err != nil {
		return err
	}
	http.SetCookie(w, &http.Cookie{Name: "author", Value: claims.Name})
	_, err = io.WriteString(w, "Hello "+claims.Name)
	return err
}
