package slots

import (
	"context"
	"net/netip"
	"sync/atomic"
)

// Client says whose shares of a [Pool] a request uses. The zero value is the box itself, which may
// use a whole pool.
type Client struct {
	// Visitor is the result of [Network] for an anonymous visitor, and otherwise identifies a user
	// or a service's program.
	Visitor     string
	IsAnonymous bool
	// Target is the link, site or service that the request is for, and Group is the bucket or space
	// that has this link among others. Both may be empty.
	Target, Group string
}

// Network returns the network that counts as one visitor: an IPv4 address, or the IPv6 /64 prefix
// that a household gets. The zero address gives the zero prefix.
func Network(a netip.Addr) netip.Prefix {
	a = a.Unmap().WithZone("")
	p, _ := a.Prefix(min(a.BitLen(), 64)) // cannot fail: the length never exceeds that of the address
	return p
}

// Anonymous returns the client for an anonymous visitor at an address.
func Anonymous(a netip.Addr) Client { return Client{Visitor: Network(a).String(), IsAnonymous: true} }

type clientKey struct{}

// NewContext returns the context for a request of c. The handlers of the request refine the client
// with [SetUser] and [SetTarget], which have no effect on other contexts.
func NewContext(ctx context.Context, c Client) context.Context {
	current := new(atomic.Pointer[Client])
	current.Store(&c)
	return context.WithValue(ctx, clientKey{}, current)
}

// FromContext returns the client of a request, or the zero value outside a request.
func FromContext(ctx context.Context) Client {
	if current, ok := ctx.Value(clientKey{}).(*atomic.Pointer[Client]); ok {
		return *current.Load()
	}
	return Client{}
}

// SetUser records that the request has authenticated as id. An empty id changes nothing.
func SetUser[ID ~string](ctx context.Context, id ID) {
	if id != "" {
		update(ctx, func(c *Client) { c.Visitor, c.IsAnonymous = string(id), false })
	}
}

// SetTarget records what the request is for.
func SetTarget(ctx context.Context, group, target string) {
	update(ctx, func(c *Client) { c.Group, c.Target = group, target })
}

func update(ctx context.Context, change func(*Client)) {
	if current, ok := ctx.Value(clientKey{}).(*atomic.Pointer[Client]); ok {
		c := *current.Load()
		change(&c)
		current.Store(&c)
	}
}
