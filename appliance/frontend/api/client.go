package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"time"

	"redhen/appliance/health/status"
)

// maxResponseBytes bounds an answer that is no file, in bytes.
const maxResponseBytes = 64 << 20

// Client talks to the box that runs on a state directory. Its errors are of type
// *Error, or the context's. It is safe for concurrent use.
type Client struct {
	stateDir   string
	httpClient *http.Client
}

// NewClient returns a Client; it connects with the first request.
func NewClient(dir string) *Client {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	return &Client{stateDir: dir, httpClient: &http.Client{Transport: &http.Transport{
		DialContext:           func(ctx context.Context, _, _ string) (net.Conn, error) { return dialSocket(ctx, dir) },
		DisableKeepAlives:     true,
		ExpectContinueTimeout: time.Minute,
	}}}
}

// sendJSON sends a request; the caller closes the body of the answer, which is a good one.
func (c *Client) sendJSON(ctx context.Context, method, path string, in any) (*http.Response, error) {
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return nil, fmt.Errorf("ask the box: %w", err)
		}
		body = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://redhen"+path, body)
	if err != nil {
		return nil, fmt.Errorf("ask the box: %w", err)
	}
	return c.sendRequest(req)
}

// sendRequest is do for a request that is made already.
func (c *Client) sendRequest(req *http.Request) (*http.Response, error) {
	resp, err := c.httpClient.Do(req)
	if err != nil {
		return nil, c.connectionError(req.Context(), err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer resp.Body.Close()
	var apiErr Error
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxBodyBytes)).Decode(&apiErr); err != nil || apiErr.Message == "" {
		return nil, &Error{CodeInternal, "The box answered something that this program does not understand. Nothing more was done. Use a redhen of the same version as the box."}
	}
	return nil, &apiErr
}

// connectionError tells a box that does not run from one that ended on the way.
func (c *Client) connectionError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if reason, ok := readDegradedNotice(c.stateDir); ok {
		return DegradedError(reason)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" || errors.Is(err, fs.ErrNotExist) {
		return &Error{CodeBoxNotRunning, fmt.Sprintf("No box runs on %s. Nothing was changed. Start one with: redhen run --state %s (or, if yours runs on another folder, name that with --state)", c.stateDir, c.stateDir)}
	}
	return &Error{CodeInterrupted, "The box ended before it answered. What was asked may have been done or not. Start it again, look at redhen status, then try again."}
}

// call sends a request and reads the answer into out, which may be nil.
func (c *Client) call(ctx context.Context, method, path string, in, out any) error {
	resp, err := c.sendJSON(ctx, method, path, in)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if out == nil {
		return nil
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxResponseBytes)).Decode(out); err != nil {
		return c.connectionError(ctx, err)
	}
	return nil
}

// fetchJSON asks and returns the answer.
func fetchJSON[T any](ctx context.Context, c *Client, method, path string, in any) (out T, err error) {
	err = c.call(ctx, method, path, in, &out)
	return out, err
}

// BoxInfo asks the box who it is.
func (c *Client) BoxInfo(ctx context.Context) (BoxInfo, error) {
	return fetchJSON[BoxInfo](ctx, c, "GET", "/v1/box", nil)
}

// Status asks how the circle is.
func (c *Client) Status(ctx context.Context) (status.Report, error) {
	return fetchJSON[status.Report](ctx, c, "GET", "/v1/status", nil)
}

// SetPublicDHT lets strangers help boxes to find each other, or not.
func (c *Client) SetPublicDHT(ctx context.Context, on bool) error {
	_, err := fetchJSON[struct{}](ctx, c, "PUT", "/v1/strangers", ToggleRequest{on})
	return err
}

// EventLog asks for the newest lines of the diary.
func (c *Client) EventLog(ctx context.Context, limit int) ([]status.EventLine, error) {
	return fetchJSON[[]status.EventLine](ctx, c, "GET", fmt.Sprintf("/v1/diary?limit=%d", limit), nil)
}

// CreateCircle begins a circle on a fresh box.
func (c *Client) CreateCircle(ctx context.Context, f CreateCircleRequest) error {
	return c.call(ctx, "POST", "/v1/found", f, nil)
}

// JoinCircle brings a fresh box into a circle; tell hears of each step.
func (c *Client) JoinCircle(ctx context.Context, j JoinRequest, onProgress func(JoinProgress)) error {
	_, err := callWithProgress(ctx, c, "/v1/join", j, onProgress)
	return err
}

// InviteBox makes a ticket for one box.
func (c *Client) InviteBox(ctx context.Context, req InviteBoxRequest) (Ticket, error) {
	return fetchJSON[Ticket](ctx, c, "POST", "/v1/invites/box", req)
}

// InviteAccount invites a person.
func (c *Client) InviteAccount(ctx context.Context, req InviteUserRequest) (UserInvitation, error) {
	return fetchJSON[UserInvitation](ctx, c, "POST", "/v1/invites/account", req)
}

// Invites lists tickets, and the boxes that wait.
func (c *Client) Invites(ctx context.Context) (InviteList, error) {
	return fetchJSON[InviteList](ctx, c, "GET", "/v1/invites", nil)
}

// ApproveBox lets a waiting box in, by its name or ID.
func (c *Client) ApproveBox(ctx context.Context, box string) error {
	return c.call(ctx, "POST", "/v1/waiting/"+url.PathEscape(box), nil, nil)
}

// RejectBox refuses a waiting box.
func (c *Client) RejectBox(ctx context.Context, box string) error {
	return c.call(ctx, "DELETE", "/v1/waiting/"+url.PathEscape(box), nil, nil)
}

// RevokeTicket takes a ticket back, by its ID.
func (c *Client) RevokeTicket(ctx context.Context, ticket string) error {
	return c.call(ctx, "DELETE", "/v1/invites/"+url.PathEscape(ticket), nil, nil)
}

// DeclareLost says that a box is lost for good, replaced, or stolen.
func (c *Client) DeclareLost(ctx context.Context, g DeclareLostRequest) (SignatureResult, error) {
	return fetchJSON[SignatureResult](ctx, c, "POST", "/v1/gone", g)
}

// ChooseSide picks the side that goes on, where two went on alone.
func (c *Client) ChooseSide(ctx context.Context, k ChooseSideRequest) error {
	return c.call(ctx, "POST", "/v1/keep", k, nil)
}

// Accounts lists the people of the circle.
func (c *Client) Accounts(ctx context.Context) ([]Account, error) {
	return fetchJSON[[]Account](ctx, c, "GET", "/v1/accounts", nil)
}

// AddAccount adds a person, with a space of their own.
func (c *Client) AddAccount(ctx context.Context, n AddAccountRequest) (Account, error) {
	return fetchJSON[Account](ctx, c, "POST", "/v1/accounts", n)
}

// RemoveAccount removes a person; the space stays.
func (c *Client) RemoveAccount(ctx context.Context, login string) error {
	return c.call(ctx, "DELETE", "/v1/accounts/"+url.PathEscape(login), nil, nil)
}

// SetPassword sets a person's password.
func (c *Client) SetPassword(ctx context.Context, login string, p SetPasswordRequest) error {
	return c.call(ctx, "PUT", "/v1/accounts/"+url.PathEscape(login)+"/password", p, nil)
}

// AppPasswords lists the device passwords of a person.
func (c *Client) AppPasswords(ctx context.Context, login string) ([]AppPassword, error) {
	return fetchJSON[[]AppPassword](ctx, c, "GET", "/v1/accounts/"+url.PathEscape(login)+"/devices", nil)
}

// AddAppPassword draws a device password.
func (c *Client) AddAppPassword(ctx context.Context, login, label string) (AppPassword, error) {
	return fetchJSON[AppPassword](ctx, c, "POST", "/v1/accounts/"+url.PathEscape(login)+"/devices", AppPassword{Label: label})
}

// RemoveAppPassword takes a device password away.
func (c *Client) RemoveAppPassword(ctx context.Context, login, id string) error {
	return c.call(ctx, "DELETE", "/v1/accounts/"+url.PathEscape(login)+"/devices/"+url.PathEscape(id), nil, nil)
}

// Spaces lists the spaces of the circle.
func (c *Client) Spaces(ctx context.Context) ([]Space, error) {
	return fetchJSON[[]Space](ctx, c, "GET", "/v1/spaces", nil)
}

// ListDir lists a directory of a space. Like Get it waits for no box that is away.
func (c *Client) ListDir(ctx context.Context, space, path string) ([]FileEntry, error) {
	return fetchJSON[[]FileEntry](ctx, c, "GET", "/v1/spaces/"+url.PathEscape(space)+"/tree?haste=1&path="+url.QueryEscape(path), nil)
}

// DownloadFile writes the newest version of a file to w.
func (c *Client) DownloadFile(ctx context.Context, space, path string, w io.Writer) error {
	resp, err := c.sendJSON(ctx, "GET", "/v1/spaces/"+url.PathEscape(space)+"/file?haste=1&path="+url.QueryEscape(path), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	from := &errorRecordingReader{r: resp.Body}
	if _, err := io.Copy(w, from); from.err != nil {
		return &Error{CodeFileError, "The file arrived only in part: the house that has its bytes went out of reach. Nothing is lost there. Try again."}
	} else if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// errorRecordingReader remembers the error of reading, to tell it from one of writing.
type errorRecordingReader struct {
	r   io.Reader
	err error
}

func (s *errorRecordingReader) Read(b []byte) (int, error) {
	n, err := s.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}
