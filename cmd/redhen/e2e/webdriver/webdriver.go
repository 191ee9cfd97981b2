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
	client     *http.Client
	sessionURL string // where its commands go
}

// Element is something on a page, until that page is left.
type Element struct {
	browser *Browser
	id      string
}

// Error is what a browser answers when it cannot do as told; Code is a word of the protocol,
// such as "no such element".
type Error struct {
	Code    string `json:"error"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// HasErrorCode reports whether a browser refused with this code.
func HasErrorCode(err error, code string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}

// commandTimeout is how long one command may take on a slow machine.
const commandTimeout = 2 * time.Minute

// sendCommand sends one command and reads its answer into a T.
func sendCommand[T any](b *Browser, method, path string, body any) (value T, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	var reqBody io.Reader
	if method == http.MethodPost {
		text, err := json.Marshal(body)
		if err != nil {
			return value, err
		}
		reqBody = bytes.NewReader(text)
	}
	r, err := http.NewRequestWithContext(ctx, method, b.sessionURL+path, reqBody)
	if err != nil {
		return value, err
	}
	resp, err := b.client.Do(r)
	if err != nil {
		return value, err
	}
	defer resp.Body.Close()
	var got struct{ Value json.RawMessage }
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil {
		return value, fmt.Errorf("%s %s: %s: %w", method, path, resp.Status, err)
	}
	if resp.StatusCode != http.StatusOK {
		var cmdErr Error
		if err := json.Unmarshal(got.Value, &cmdErr); err != nil {
			return value, fmt.Errorf("%s %s: %s: %w", method, path, resp.Status, err)
		}
		return value, &cmdErr
	}
	return value, json.Unmarshal(got.Value, &value)
}

type emptyParams struct{}

func (b *Browser) post(path string, body any) error {
	_, err := sendCommand[any](b, http.MethodPost, path, body)
	return err
}

// Open goes to an address, as if it was typed.
func (b *Browser) Open(url string) error { return b.post("/url", map[string]string{"url": url}) }

// Back presses the button of that name.
func (b *Browser) Back() error { return b.post("/back", emptyParams{}) }

// Reload presses the button of that name.
func (b *Browser) Reload() error { return b.post("/refresh", emptyParams{}) }

// URL is the address that the browser shows.
func (b *Browser) URL() (string, error) { return sendCommand[string](b, http.MethodGet, "/url", nil) }

// OpenTab opens another tab and goes there; it returns the one that was in sight before.
func (b *Browser) OpenTab() (previous string, err error) {
	if previous, err = sendCommand[string](b, http.MethodGet, "/window", nil); err != nil {
		return "", err
	}
	created, err := sendCommand[struct{ Handle string }](b, http.MethodPost, "/window/new", map[string]string{"type": "tab"})
	if err != nil {
		return "", err
	}
	return previous, b.SwitchTab(created.Handle)
}

// SwitchTab goes to a tab.
func (b *Browser) SwitchTab(tab string) error {
	return b.post("/window", map[string]string{"handle": tab})
}

// FindElement returns the first element of an XPath.
func (b *Browser) FindElement(xpath string) (Element, error) {
	found, err := sendCommand[map[string]string](b, http.MethodPost, "/element", map[string]string{"using": "xpath", "value": xpath})
	if err != nil {
		return Element{}, err
	}
	for _, id := range found { // there is one
		return Element{b, id}, nil
	}
	return Element{}, fmt.Errorf("find %s: the browser names nothing", xpath)
}

// Click touches the middle of it.
func (e Element) Click() error { return e.browser.post("/element/"+e.id+"/click", emptyParams{}) }

// Type writes into a field, in place of what was there.
func (e Element) Type(text string) error {
	if err := e.browser.post("/element/"+e.id+"/clear", emptyParams{}); err != nil {
		return err
	}
	return e.browser.post("/element/"+e.id+"/value", map[string]string{"text": text})
}

// ChooseFiles gives a field for files those at these paths.
func (e Element) ChooseFiles(paths ...string) error {
	return e.browser.post("/element/"+e.id+"/value", map[string]string{"text": strings.Join(paths, "\n")})
}

// Text is what a person reads there.
func (e Element) Text() (string, error) {
	return sendCommand[string](e.browser, http.MethodGet, "/element/"+e.id+"/text", nil)
}

// Screenshot is what the screen shows, as PNG.
func (b *Browser) Screenshot() ([]byte, error) {
	text, err := sendCommand[string](b, http.MethodGet, "/screenshot", nil)
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(text)
}

// RunScript runs the body of a function in the page, and returns its value.
func RunScript[T any](b *Browser, script string, args ...any) (T, error) {
	if args == nil {
		args = []any{}
	}
	return sendCommand[T](b, http.MethodPost, "/execute/sync", map[string]any{"script": script, "args": args})
}
