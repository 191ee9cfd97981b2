// Package unlock implements the protocol with which a box asks other boxes for its disk key, and
// runs the p2p host of a locked box. The caller decides who receives a key.
package unlock

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/wire"
)

// Protocol is the ID of the unlock protocol. A stream carries one request and one [Response].
const Protocol = "/redhen/unlock/1"

const (
	maxMessageSize = 256 // bytes
	requestTimeout = 10 * time.Second
)

// Request is a box's request for its own disk key. Only RouterTag is sent. The server derives the
// other fields from its authenticated connections.
type Request struct {
	Box       ident.BoxID `cbor:"-"`
	IsLocked  bool        `cbor:"-"`                    // the sender is the box's unlock identity
	RouterTag []byte      `cbor:"1,keyasint,omitempty"` // see [RouterTag]

	// IsBoxConnected says that the box is connected under its own key. A locked sender then has a
	// copy of the box's disk, unless the box lost power only seconds ago.
	IsBoxConnected bool `cbor:"-"`
}

// Response answers a [Request]. The zero value is a refusal.
type Response struct {
	Key           []byte `cbor:"1,keyasint,omitempty"`
	NeedsApproval bool   `cbor:"2,keyasint,omitempty"` // a keeper must approve the request first
}

// Handler answers a request. It is called concurrently.
type Handler func(Request) Response

// RouterTag returns a value that identifies a router without revealing its hardware address to
// other boxes. It returns nil if the address is empty. An empty tag proves nothing.
func RouterTag(identity ident.Key, router net.HardwareAddr) []byte {
	if len(router) == 0 {
		return nil
	}
	mac := hmac.New(sha256.New, identity.Seed())
	mac.Write(append([]byte("redhen router tag "), router...))
	return mac.Sum(nil)
}

// Serve makes h answer the requests of members and unlock identities.
func Serve(h *p2p.Host, handler Handler) {
	h.Handle(Protocol, p2p.AllowUnlockIdentities, func(_ context.Context, from ident.BoxID, s p2p.Stream) {
		s.SetDeadline(time.Now().Add(requestTimeout))
		q, err := readRequest(s)
		if err != nil {
			s.Reset()
			return
		}
		if q.Box, q.IsLocked = h.UnlockIdentityOwner(from); !q.IsLocked {
			q.Box = from
		}
		q.IsBoxConnected = h.IsConnected(q.Box)
		wire.Write(s, handler(q)) // if this fails, the box repeats the request
	})
}

func readRequest(r io.Reader) (q Request, err error) {
	err = wire.Read(r, maxMessageSize, &q)
	if n := len(q.RouterTag); err == nil && n != 0 && n != sha256.Size {
		err = fmt.Errorf("router tag has %d bytes", n)
	}
	return q, err
}

// Ask requests this box's disk key from a connected peer. The caller must verify the key.
func Ask(ctx context.Context, h *p2p.Host, peer ident.BoxID, routerTag []byte) (r Response, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := h.Open(ctx, peer, Protocol)
	if err != nil {
		return r, err
	}
	context.AfterFunc(ctx, func() { s.Reset() })
	if err = wire.Write(s, Request{RouterTag: routerTag}); err == nil {
		err = wire.Read(s, maxMessageSize, &r)
	}
	if err != nil {
		return Response{}, fmt.Errorf("request disk key from %s: %w", peer.Short(), err)
	}
	return r, nil
}
