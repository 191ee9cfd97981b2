// Package webdriver drives Chromium, Firefox and WebKit in tests, by the one protocol that
// all of them speak (W3C WebDriver). Each browser is one person's phone: 390 pixels wide,
// with a profile of its own, of which nothing is left when the test ends.
package webdriver

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// Browser is a running browser with one page open.
type Browser struct {
	client  *http.Client
	session string // where its commands go
}

// Element is something on a page, until that page is left.
type Element struct {
	b  *Browser
	id string
}

// Error is what a browser answers when it cannot do as told; Code is a word of the protocol,
// such as "no such element".
type Error struct {
	Code    string `json:"error"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Is reports whether a browser refused with this code.
func Is(err error, code string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}

// patience is how long one command may take on a slow machine.
const patience = 2 * time.Minute

// call sends one command and reads its answer into a T.
func call[T any](b *Browser, method, path string, body any) (value T, err error) {
	ctx, end := context.WithTimeout(context.Background(), patience)
	defer end()
	var sent io.Reader
	if method == http.MethodPost {
		text, err := json.Marshal(body)
		if err != nil {
			return value, err
		}
		sent = bytes.NewReader(text)
	}
	r, err := http.NewRequestWithContext(ctx, method, b.session+path, sent)
	if err != nil {
		return value, err
	}
	answer, err := b.client.Do(r)
	if err != nil {
		return value, err
	}
	defer answer.Body.Close()
	var got struct{ Value json.RawMessage }
	if err := json.NewDecoder(answer.Body).Decode(&got); err != nil {
		return value, fmt.Errorf("%s %s: %s: %w", method, path, answer.Status, err)
	}
	if answer.StatusCode != http.StatusOK {
		var refused Error
		if err := json.Unmarshal(got.Value, &refused); err != nil {
			return value, fmt.Errorf("%s %s: %s: %w", method, path, answer.Status, err)
		}
		return value, &refused
	}
	return value, json.Unmarshal(got.Value, &value)
}

type none struct{}

func (b *Browser) post(path string, body any) error {
	_, err := call[any](b, http.MethodPost, path, body)
	return err
}

// Open goes to an address, as if it was typed.
func (b *Browser) Open(url string) error { return b.post("/url", map[string]string{"url": url}) }

// Back presses the button of that name.
func (b *Browser) Back() error { return b.post("/back", none{}) }

// Reload presses the button of that name.
func (b *Browser) Reload() error { return b.post("/refresh", none{}) }

// URL is the address that the browser shows.
func (b *Browser) URL() (string, error) { return call[string](b, http.MethodGet, "/url", nil) }

// Tab opens another tab and goes there; it returns the one that was in sight before.
func (b *Browser) Tab() (before string, err error) {
	if before, err = call[string](b, http.MethodGet, "/window", nil); err != nil {
		return "", err
	}
	made, err := call[struct{ Handle string }](b, http.MethodPost, "/window/new", map[string]string{"type": "tab"})
	if err != nil {
		return "", err
	}
	return before, b.Switch(made.Handle)
}

// Switch goes to a tab.
func (b *Browser) Switch(tab string) error {
	return b.post("/window", map[string]string{"handle": tab})
}

// Find returns the first element of an XPath.
func (b *Browser) Find(xpath string) (Element, error) {
	found, err := call[map[string]string](b, http.MethodPost, "/element", map[string]string{"using": "xpath", "value": xpath})
	if err != nil {
		return Element{}, err
	}
	for _, id := range found { // there is one
		return Element{b, id}, nil
	}
	return Element{}, fmt.Errorf("find %s: the browser names nothing", xpath)
}

// Click touches the middle of it.
func (e Element) Click() error { return e.b.post("/element/"+e.id+"/click", none{}) }

// Type writes into a field, in place of what was there.
func (e Element) Type(text string) error {
	if err := e.b.post("/element/"+e.id+"/clear", none{}); err != nil {
		return err
	}
	return e.b.post("/element/"+e.id+"/value", map[string]string{"text": text})
}

// Choose gives a field for files those at these paths.
func (e Element) Choose(paths ...string) error {
	return e.b.post("/element/"+e.id+"/value", map[string]string{"text": strings.Join(paths, "\n")})
}

// Text is what a person reads there.
func (e Element) Text() (string, error) {
	return call[string](e.b, http.MethodGet, "/element/"+e.id+"/text", nil)
}

// Picture is what the screen shows, as PNG.
func (b *Browser) Picture() ([]byte, error) {
	text, err := call[string](b, http.MethodGet, "/screenshot", nil)
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(text)
}

// Run runs the body of a function in the page, and returns its value.
func Run[T any](b *Browser, script string, args ...any) (T, error) {
	if args == nil {
		args = []any{}
	}
	return call[T](b, http.MethodPost, "/execute/sync", map[string]any{"script": script, "args": args})
}
