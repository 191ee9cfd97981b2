package api

import (
	"context"
	"net/url"

	"redhen/appliance/health/status"
)

// ScrubProgress is one line of the progress stream of a scrub, in which the box rereads all stored
// data to detect corruption. The last line has Result or Error set.
type ScrubProgress struct {
	ReadBytes  int64               `json:"read,omitempty"`  // bytes read so far
	TotalBytes int64               `json:"total,omitempty"` // bytes to read in total
	Result     *status.ScrubResult `json:"result,omitempty"`
	// Message summarizes the result.
	Message string `json:"sentence,omitempty"`
	Error   *Error `json:"error,omitempty"`
}

// CorruptJournalsInfo describes the corrupt journals of the box. A journal holds writes that no
// other house has yet.
type CorruptJournalsInfo struct {
	Count int `json:"notes"` // number of quarantined journals
	// Message describes what happened to the corrupt journals (files of writes that no other house
	// has yet) and what is lost if they are discarded. It is empty if there are none.
	Message string `json:"sentence,omitempty"`
}

// CorruptJournals describes the box's corrupt journals. A journal is a file that holds writes that
// no other house has yet.
func (c *Client) CorruptJournals(ctx context.Context) (CorruptJournalsInfo, error) {
	return fetchJSON[CorruptJournalsInfo](ctx, c, "GET", "/v1/unsent", nil)
}

// DiscardCorruptJournals makes the box delete its corrupt journals. A journal is a file that holds
// writes that no other house has yet.
func (c *Client) DiscardCorruptJournals(ctx context.Context) error {
	return c.call(ctx, "DELETE", "/v1/unsent", nil, nil)
}

// DismissStrandedWrites dismisses the warning about changes that were waiting at an offline or
// removed box, for all spaces of one owner. name is the name of one of those spaces.
func (c *Client) DismissStrandedWrites(ctx context.Context, name string) error {
	return c.call(ctx, "DELETE", "/v1/stranded/"+url.PathEscape(name), nil, nil)
}

// Scrub makes the box reread all data that it stores, and calls onProgress with each update. It
// returns the final update.
func (c *Client) Scrub(ctx context.Context, onProgress func(ScrubProgress)) (ScrubProgress, error) {
	return callWithProgress(ctx, c, "/v1/scrub", nil, onProgress)
}

// MarkRestoredFromBackup tells the box that its data was restored from an old backup.
func (c *Client) MarkRestoredFromBackup(ctx context.Context) error {
	return c.call(ctx, "POST", "/v1/restored", nil, nil)
}
