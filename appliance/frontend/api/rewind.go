package api

import (
	"context"
	"net/url"

	"redhen/appliance/files/rewind"
)

// RewindProgress is one line of the response to a rewind.
type RewindProgress struct {
	DoneCount  int            `json:"done"`             // writes that have been applied
	TotalCount int            `json:"total"`            // writes that the rewind needs
	Result     *rewind.Result `json:"result,omitempty"` // set in the last line after a success
	Error      *Error         `json:"error,omitempty"`  // set in the last line after a failure
}

func (p RewindProgress) finalStatus() (bool, *Error) { return p.Result != nil, p.Error }

func spaceURL(space, rest string) string { return "/v1/spaces/" + url.PathEscape(space) + rest }

// Bursts lists the bursts of changes in a folder of a space, newest first.
func (c *Client) Bursts(ctx context.Context, space, folder string) ([]rewind.Burst, error) {
	return fetchJSON[[]rewind.Burst](ctx, c, "GET", spaceURL(space, "/bursts?path="+url.QueryEscape(folder)), nil)
}

// DismissBursts ends the notice about a burst of changes in a space.
func (c *Client) DismissBursts(ctx context.Context, space string) error {
	return c.call(ctx, "DELETE", spaceURL(space, "/bursts"), nil, &struct{}{})
}

// PreviewRewind describes a rewind without changing anything.
func (c *Client) PreviewRewind(ctx context.Context, space string, r rewind.Request) (rewind.Preview, error) {
	return fetchJSON[rewind.Preview](ctx, c, "POST", spaceURL(space, "/rewind/preview"), r)
}

// Rewind returns a folder of a space to an earlier time. The rewind stops if ctx ends.
func (c *Client) Rewind(ctx context.Context, space string, r rewind.Request, onProgress func(RewindProgress)) (rewind.Result, error) {
	last, err := callWithProgress(ctx, c, spaceURL(space, "/rewind"), r, onProgress)
	if err != nil {
		return rewind.Result{}, err
	}
	return *last.Result, nil
}
