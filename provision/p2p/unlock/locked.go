package unlock

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
)

const (
	minRetryDelay = time.Second
	maxRetryDelay = 5 * time.Second
	lingerTime    = time.Second // lets a locked peer that has sent the key fetch its own key too
)

// Config configures [WaitForKey]. All three functions are required.
type Config struct {
	Host             p2p.Config                  // as for the unlocked box, but Key is the unlock identity
	Members          []p2p.Member                // the other boxes; those in UnlockIdentities may be omitted
	UnlockIdentities map[ident.BoxID]ident.BoxID // keyed by box
	RelayCredentials []byte                      // from [p2p.Host.UnlockRelayCredentials]

	RouterTag func(context.Context) []byte // called concurrently, once for each request
	Handler   Handler                      // answers the other boxes
	// OnResponse reports whether a box's response has unlocked the disk. Calls do not overlap.
	OnResponse func(from ident.BoxID, r Response) (done bool)
}

// reply is a response from box, which used the identity peer.
type reply struct {
	Response
	box, peer ident.BoxID
}

// WaitForKey runs the host of a locked box. It answers the other boxes and keeps asking all of them,
// locked or not, until cfg.OnResponse returns true or ctx is done. It closes the host before it
// returns.
func WaitForKey(ctx context.Context, cfg Config) error {
	h, err := newLockedHost(cfg)
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() { h.Run(ctx) })
	replies := make(chan reply)
	for _, l := range h.LinkStatuses() {
		wg.Go(func() { cfg.keepAsking(ctx, h, l.Box, l.Box, replies) })
		if id, ok := cfg.UnlockIdentities[l.Box]; ok {
			wg.Go(func() { cfg.keepAsking(ctx, h, l.Box, id, replies) })
		}
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case r := <-replies:
			if !cfg.OnResponse(r.box, r.Response) {
				continue
			}
			if r.peer != r.box {
				_ = sleep.For(ctx, lingerTime)
			}
			return nil
		}
	}
}

func newLockedHost(cfg Config) (*p2p.Host, error) {
	cfg.Host.IsLocked = true
	h, err := p2p.New(cfg.Host)
	if err != nil {
		return nil, err
	}
	members := slices.Clone(cfg.Members)
	for _, box := range slices.Sorted(maps.Keys(cfg.UnlockIdentities)) {
		if !slices.ContainsFunc(members, func(m p2p.Member) bool { return m.Box == box }) {
			members = append(members, p2p.Member{Box: box})
		}
	}
	if err := h.SetMembers(members[:min(len(members), p2papi.MaxMembers)]); err != nil {
		h.Close()
		return nil, err
	}
	h.SetUnlockIdentities(cfg.UnlockIdentities)
	if err := h.SetUnlockRelayCredentials(cfg.RelayCredentials); err != nil && cfg.Host.Logger != nil {
		cfg.Host.Logger.Warn("cannot use rented relays while locked", "err", err)
	}
	Serve(h, cfg.Handler)
	return h, nil
}

// keepAsking asks peer, an identity of box, whenever it is connected. It runs until ctx is done.
func (cfg Config) keepAsking(ctx context.Context, h *p2p.Host, box, peer ident.BoxID, replies chan<- reply) {
	for delay := minRetryDelay; ctx.Err() == nil; {
		if changed := h.Changed(); !h.IsConnected(peer) {
			select {
			case <-ctx.Done():
			case <-changed:
			}
			continue
		}
		if r, err := Ask(ctx, h, peer, cfg.RouterTag(ctx)); err == nil {
			select {
			case <-ctx.Done():
			case replies <- reply{r, box, peer}:
			}
		}
		_ = sleep.For(ctx, delay)
		delay = min(delay+delay/4, maxRetryDelay)
	}
}
