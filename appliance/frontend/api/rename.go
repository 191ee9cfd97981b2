package api

import (
	"context"
	"net/http"
)

// RenameRequest holds new names for this box and for its house. An empty name is left unchanged.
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

// Rename renames the box and its house.
func (c *Client) Rename(ctx context.Context, to RenameRequest) error {
	return c.call(ctx, "PUT", "/v1/names", to, nil)
}
