package api

import (
	"context"
	"net/http"
)

// RenameRequest are those of this box and of the house where it stands; an empty one stays as it is.
type RenameRequest struct {
	House string `json:"house,omitempty"`
	Box   string `json:"box,omitempty"`
}

func (s *server) handleRename(r *http.Request) (any, error) {
	var to RenameRequest
	if err := decodeRequest(r, &to); err != nil {
		return nil, err
	}
	by, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	return nil, s.Circle.Rename(r.Context(), by, to.House, to.Box)
}

// Rename gives the box, and the house where it stands, other names.
func (c *Client) Rename(ctx context.Context, to RenameRequest) error {
	return c.call(ctx, "PUT", "/v1/names", to, nil)
}
