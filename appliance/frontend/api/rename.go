package api

import (
	"context"
	"net/http"
)

// Names are those of this box and of the house where it stands; an empty one stays as it is.
type Names struct {
	House string `json:"house,omitempty"`
	Box   string `json:"box,omitempty"`
}

func (s *server) rename(r *http.Request) (any, error) {
	var to Names
	if err := decode(r, &to); err != nil {
		return nil, err
	}
	by, err := s.keeper()
	if err != nil {
		return nil, err
	}
	return nil, s.Circle.Rename(r.Context(), by, to.House, to.Box)
}

// Rename gives the box, and the house where it stands, other names.
func (c *Client) Rename(ctx context.Context, to Names) error {
	return c.ask(ctx, "PUT", "/v1/names", to, nil)
}
