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

	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/status"
)

// MaxRequestBodyBytes is the maximum size in bytes of a JSON request body. The client applies the same
// limit to short responses, such as errors.
const MaxRequestBodyBytes = 64 << 10

// maxResponseBytes is the maximum size in bytes of a response that is not a file.
const maxResponseBytes = 64 << 20

// Client is a client for the box that runs on a state directory. Its errors are of type [*Error] or
// come from the context. It is safe for concurrent use.
type Client struct {
	stateDir   string
	httpClient *http.Client
}

// NewClient returns a client for the box that runs on dir. It does not connect until the first
// request.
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

// sendJSON sends a request with in as its JSON body. It returns a response only for status 200. The
// caller must close the response body.
func (c *Client) sendJSON(ctx context.Context, method, path string, in any) (*http.Response, error) {
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return nil, fmt.Errorf("send request to the box: %w", err)
		}
		body = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://redhen"+path, body)
	if err != nil {
		return nil, fmt.Errorf("send request to the box: %w", err)
	}
	return c.sendRequest(req)
}

// sendRequest is like sendJSON for a request that has already been built.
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
	if err := json.NewDecoder(io.LimitReader(resp.Body, MaxRequestBodyBytes)).Decode(&apiErr); err != nil || apiErr.Message == "" {
		return nil, &Error{CodeInternal, "Cannot parse the box's response. Nothing more was done. Use the same version of redhen as the box."}
	}
	return nil, &apiErr
}

// connectionError returns the error for a request that got no response. It distinguishes a box that
// is not running from a box that exited during the request.
func (c *Client) connectionError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if remoteErr, ok := errors.AsType[*Error](err); ok {
		return remoteErr
	}
	if reason, ok := readDegradedReason(c.stateDir); ok {
		return DegradedError(reason)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" || errors.Is(err, fs.ErrNotExist) {
		return &Error{CodeBoxNotRunning, fmt.Sprintf("No box is running in %s. Nothing was changed. Start one with: redhen run --state %s (or, if yours uses another directory, specify it with --state)", c.stateDir, c.stateDir)}
	}
	return &Error{CodeInterrupted, "The box stopped before it responded. The request may or may not have taken effect. Restart the box, check redhen status, then try again."}
}

// call sends a request and decodes the JSON response into out, which may be nil.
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

// fetchJSON sends a request and returns the decoded JSON response.
func fetchJSON[T any](ctx context.Context, c *Client, method, path string, in any) (out T, err error) {
	err = c.call(ctx, method, path, in, &out)
	return out, err
}

// BoxInfo returns the box's description of itself.
func (c *Client) BoxInfo(ctx context.Context) (BoxInfo, error) {
	return fetchJSON[BoxInfo](ctx, c, "GET", "/v1/box", nil)
}

// Status returns the status of the circle.
func (c *Client) Status(ctx context.Context) (status.Report, error) {
	return fetchJSON[status.Report](ctx, c, "GET", "/v1/status", nil)
}

// SetPublicDHT sets whether boxes may use public DHT peers to find each other.
func (c *Client) SetPublicDHT(ctx context.Context, on bool) error {
	_, err := fetchJSON[struct{}](ctx, c, "PUT", "/v1/strangers", ToggleRequest{on})
	return err
}

// Rename renames the box and its house.
func (c *Client) Rename(ctx context.Context, to RenameRequest) error {
	return c.call(ctx, "PUT", "/v1/names", to, nil)
}

// EventLog returns up to limit of the most recent events in the event log.
func (c *Client) EventLog(ctx context.Context, limit int) ([]eventlog.Line, error) {
	return fetchJSON[[]eventlog.Line](ctx, c, "GET", fmt.Sprintf("/v1/diary?limit=%d", limit), nil)
}

// CreateCircle creates a circle on a new box.
func (c *Client) CreateCircle(ctx context.Context, f CreateCircleRequest) error {
	return c.call(ctx, "POST", "/v1/found", f, nil)
}

// JoinCircle makes a new box join a circle. It calls onProgress with each update.
func (c *Client) JoinCircle(ctx context.Context, j JoinRequest, onProgress func(JoinProgress)) error {
	_, err := callWithProgress(ctx, c, "/v1/join", j, onProgress)
	return err
}

// InviteBox creates an invitation (a ticket) that lets one box join the circle.
func (c *Client) InviteBox(ctx context.Context, req InviteBoxRequest) (Ticket, error) {
	return fetchJSON[Ticket](ctx, c, "POST", "/v1/invites/box", req)
}

// InviteAccount creates an invitation for a user.
func (c *Client) InviteAccount(ctx context.Context, req InviteUserRequest) (UserInvitation, error) {
	return fetchJSON[UserInvitation](ctx, c, "POST", "/v1/invites/account", req)
}

// Invites lists the invitation tickets that the box has issued and the boxes that are waiting for
// approval to join the circle.
func (c *Client) Invites(ctx context.Context) (InviteList, error) {
	return fetchJSON[InviteList](ctx, c, "GET", "/v1/invites", nil)
}

// ApproveBox admits a box that is waiting to join the circle. The box is identified by its name or
// ID.
func (c *Client) ApproveBox(ctx context.Context, box string) error {
	return c.call(ctx, "POST", "/v1/waiting/"+url.PathEscape(box), nil, nil)
}

// RejectBox rejects a box that is waiting to join the circle.
func (c *Client) RejectBox(ctx context.Context, box string) error {
	return c.call(ctx, "DELETE", "/v1/waiting/"+url.PathEscape(box), nil, nil)
}

// RevokeTicket revokes the invitation for a box to join the circle that has the given ticket ID.
func (c *Client) RevokeTicket(ctx context.Context, ticket string) error {
	return c.call(ctx, "DELETE", "/v1/invites/"+url.PathEscape(ticket), nil, nil)
}

// DeclareLost declares that a box is permanently lost, replaced, or stolen.
func (c *Client) DeclareLost(ctx context.Context, g DeclareLostRequest) (DeclareLostResult, error) {
	return fetchJSON[DeclareLostResult](ctx, c, "POST", "/v1/gone", g)
}

// ChooseSide selects which side's history the whole circle adopts after two parts of the circle
// continued independently.
func (c *Client) ChooseSide(ctx context.Context, k ChooseSideRequest) error {
	return c.call(ctx, "POST", "/v1/keep", k, nil)
}

// Accounts lists the users of the circle.
func (c *Client) Accounts(ctx context.Context) ([]Account, error) {
	return fetchJSON[[]Account](ctx, c, "GET", "/v1/accounts", nil)
}

// AddAccount adds a user and creates a space for that user.
func (c *Client) AddAccount(ctx context.Context, n AddAccountRequest) (Account, error) {
	return fetchJSON[Account](ctx, c, "POST", "/v1/accounts", n)
}

// RemoveAccount removes a user. The user's space is retained.
func (c *Client) RemoveAccount(ctx context.Context, login string) error {
	return c.call(ctx, "DELETE", "/v1/accounts/"+url.PathEscape(login), nil, nil)
}

// SetPassword sets a user's password.
func (c *Client) SetPassword(ctx context.Context, login string, p SetPasswordRequest) error {
	return c.call(ctx, "PUT", "/v1/accounts/"+url.PathEscape(login)+"/password", p, nil)
}

// AppPasswords lists the app passwords of a user.
func (c *Client) AppPasswords(ctx context.Context, login string) ([]AppPassword, error) {
	return fetchJSON[[]AppPassword](ctx, c, "GET", "/v1/accounts/"+url.PathEscape(login)+"/devices", nil)
}

// AddAppPassword generates a random app password for a user.
func (c *Client) AddAppPassword(ctx context.Context, login, label string) (AppPassword, error) {
	return fetchJSON[AppPassword](ctx, c, "POST", "/v1/accounts/"+url.PathEscape(login)+"/devices", AppPassword{Label: label})
}

// RemoveAppPassword revokes an app password.
func (c *Client) RemoveAppPassword(ctx context.Context, login, id string) error {
	return c.call(ctx, "DELETE", "/v1/accounts/"+url.PathEscape(login)+"/devices/"+url.PathEscape(id), nil, nil)
}

// Spaces lists the spaces of the circle.
func (c *Client) Spaces(ctx context.Context) ([]Space, error) {
	return fetchJSON[[]Space](ctx, c, "GET", "/v1/spaces", nil)
}

// ListDir lists a directory of a space.
func (c *Client) ListDir(ctx context.Context, space, path string) ([]FileEntry, error) {
	return SpaceTree(c, space).List(ctx, path)
}

// DownloadFile writes the latest version of a file to w.
func (c *Client) DownloadFile(ctx context.Context, space, path string, w io.Writer) error {
	return SpaceTree(c, space).Download(ctx, path, false, w)
}

// TreeClient reads a tree of files. It does not wait for boxes that are offline.
type TreeClient struct {
	client *Client
	prefix string
}

// SpaceTree returns the client for the files of a space or the objects of a bucket.
func SpaceTree(c *Client, space string) TreeClient {
	return TreeClient{c, "/v1/spaces/" + url.PathEscape(space)}
}

// AccountTree returns the client for all data of a user.
func AccountTree(c *Client, login string) TreeClient {
	return TreeClient{c, "/v1/accounts/" + url.PathEscape(login)}
}

// List lists a directory.
func (t TreeClient) List(ctx context.Context, path string) ([]FileEntry, error) {
	var list []FileEntry
	for after := ""; ; after = "&after=" + url.QueryEscape(list[len(list)-1].Path) {
		page, err := fetchJSON[[]FileEntry](ctx, t.client, "GET", t.prefix+"/tree?haste=1&path="+url.QueryEscape(path)+after, nil)
		if list = append(list, page...); err != nil || len(page) == 0 || !page[len(page)-1].HasMore {
			return list, err
		}
	}
}

// Download writes the latest version of a file, or else its sidecar, to w.
func (t TreeClient) Download(ctx context.Context, path string, sidecar bool, w io.Writer) error {
	resp, err := t.client.sendJSON(ctx, "GET", t.prefix+"/file?haste=1&path="+url.QueryEscape(path)+map[bool]string{true: "&sidecar=1"}[sidecar], nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	from := &errorRecordingReader{r: resp.Body}
	if _, err := io.Copy(w, from); from.err != nil {
		return &Error{CodeFileError, "The download is incomplete because the house that stores the file went offline. Nothing is lost there. Try again."}
	} else if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// errorRecordingReader records read errors, so that the caller of io.Copy can tell them from write
// errors.
type errorRecordingReader struct {
	r   io.Reader
	err error
}

func (r *errorRecordingReader) Read(b []byte) (int, error) {
	n, err := r.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}
