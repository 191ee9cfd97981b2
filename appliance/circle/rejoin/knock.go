package rejoin

import (
	"context"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Knock asks a box of another circle to let this one in again. Its chain, r, has given this box up: the circle of
// this box went there while it was away. Somebody has to say yes, as to any box that comes home.
func (h *Home) Knock(ctx context.Context, box ident.BoxID, r *roster.State) (*Outcast, error) {
	self, _ := r.Box(h.cfg.Key.BoxID())
	c := call{Circle: r.Circle(), Len: r.Len(), Head: r.Head(), Admit: roster.Encode(h.admission(r, self, box))}
	answer, err := h.exchange(ctx, box, c)
	if err != nil || !answer.Waiting {
		return nil, err
	}
	there, _ := r.Box(box)
	house, _ := r.House(there.House)
	return &Outcast{Since: time.UnixMilli(self.Until), Box: there.Name, House: house.Name, TooOld: answer.TooOld}, nil
}
