package rendezvous

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p-kad-dht/amino"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"google.golang.org/protobuf/encoding/protodelim"
)

const (
	closestCount       = amino.DefaultBucketSize // peers that store a record
	concurrency        = amino.DefaultConcurrency
	slowAfter          = 2 * time.Second // after this time, a walk continues without a peer
	requestTimeout     = 10 * time.Second
	walkTimeout        = 40 * time.Second
	maxRequestsPerWalk = 200
	maxReplySize       = 256 << 10
)

// candidate is a peer that a walk has heard of.
type candidate struct {
	peer.AddrInfo
	distance    [sha256.Size]byte
	askedAt     time.Time // zero until the walk asks the peer
	hasAnswered bool
	hasFailed   bool
}

func (c *candidate) isPending() bool { return !c.askedAt.IsZero() && !c.hasAnswered && !c.hasFailed }

// candidateList is the state of an iterative Kademlia lookup.
type candidateList struct {
	target [sha256.Size]byte
	list   []*candidate // closest first
}

// add inserts a peer, unless it is known, and returns its entry.
func (l *candidateList) add(p peer.AddrInfo) *candidate {
	c := &candidate{AddrInfo: p, distance: sha256.Sum256([]byte(p.ID))}
	subtle.XORBytes(c.distance[:], c.distance[:], l.target[:])
	i, isKnown := slices.BinarySearchFunc(l.list, c, func(a, b *candidate) int { return bytes.Compare(a.distance[:], b.distance[:]) })
	if !isKnown {
		l.list = slices.Insert(l.list, i, c)
	}
	return l.list[i]
}

// next returns the peers to ask now, and whether the walk is complete. It is complete when the
// closest peers have answered, not counting those that have failed or are slow. It waits for slow
// peers only if too few others are left.
func (l *candidateList) next(now time.Time) (ask []*candidate, isComplete bool) {
	var considered, waiting, slow int
	for _, c := range l.list {
		switch {
		case c.hasFailed:
			continue
		case c.isPending() && now.Sub(c.askedAt) >= slowAfter:
			slow++
			continue
		case c.isPending():
			waiting++
		case c.askedAt.IsZero():
			ask = append(ask, c)
		}
		if considered++; considered == closestCount {
			slow = 0
			break
		}
	}
	return ask[:min(len(ask), max(0, concurrency-waiting))], len(ask)+waiting+slow == 0
}

// answered returns the closest peers that have answered.
func (l *candidateList) answered() (peers []peer.AddrInfo) {
	for _, c := range l.list {
		if c.hasAnswered && len(peers) < closestCount {
			peers = append(peers, c.AddrInfo)
		}
	}
	return peers
}

// walkResult is the outcome of one request. The reply is nil if the request failed.
type walkResult struct {
	from  *candidate
	reply *pb.Message
}

// walk sends query to ever closer peers, and returns the closest that answered. It calls onReply,
// which may be nil, for one reply at a time.
func (d *DHTClient) walk(ctx context.Context, query *pb.Message, onReply func(*pb.Message)) ([]peer.AddrInfo, error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithTimeout(ctx, walkTimeout)
	defer cancel()
	results, asked := make(chan walkResult), 0
	ask := func(c *candidate) {
		c.askedAt, asked = time.Now(), asked+1
		p := c.AddrInfo
		wg.Go(func() {
			reply, _ := d.request(ctx, p, query)
			select {
			case results <- walkResult{c, reply}:
			case <-ctx.Done():
			}
		})
	}
	l := candidateList{target: sha256.Sum256(query.GetKey())}
	for _, p := range d.cfg.Peers.addrInfos() {
		l.add(p)
	}
	ticker := time.NewTicker(slowAfter / 4)
	defer ticker.Stop()
	for begun, bootstrap := time.Now(), d.cfg.BootstrapPeers; ctx.Err() == nil && asked < maxRequestsPerWalk; {
		due, isComplete := l.next(time.Now())
		if len(bootstrap) > 0 && (isComplete || time.Since(begun) >= slowAfter) && len(l.answered()) == 0 {
			for _, p := range bootstrap {
				c := l.add(p)
				c.AddrInfo, c.hasFailed = p, false
				ask(c)
			}
			bootstrap = nil
			continue
		}
		if isComplete {
			break
		}
		for _, c := range due {
			ask(c)
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		case r := <-results:
			d.handleResult(&l, r, onReply)
		}
	}
	if closest := l.answered(); len(closest) > 0 {
		return closest, nil
	}
	return nil, ErrNoDHTPeers
}

func (d *DHTClient) handleResult(l *candidateList, r walkResult, onReply func(*pb.Message)) {
	if r.reply == nil {
		r.from.hasFailed = !r.from.hasAnswered
		return
	}
	r.from.hasAnswered, r.from.hasFailed = true, false
	d.cfg.Peers.markAnswered(r.from.AddrInfo)
	for _, p := range closerPeers(r.reply) {
		l.add(p)
	}
	if onReply != nil {
		onReply(r.reply)
	}
}

// closerPeers returns a bounded number of the peers in a reply, with their public addresses only.
func closerPeers(reply *pb.Message) (peers []peer.AddrInfo) {
	listed := reply.GetCloserPeers()
	for _, p := range listed[:min(len(listed), closestCount)] {
		id, err := peer.IDFromBytes(p.GetId())
		if addrs := dialableAddrs(p.Addresses()); err == nil && len(addrs) > 0 {
			peers = append(peers, peer.AddrInfo{ID: id, Addrs: addrs})
		}
	}
	return peers
}

// request sends one message on a new stream and returns the reply. A provider record gets no
// reply: the peer closes the stream if it has stored the record, and resets it otherwise.
func (d *DHTClient) request(ctx context.Context, p peer.AddrInfo, m *pb.Message) (*pb.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := d.openStream(ctx, p)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if _, err := protodelim.MarshalTo(s, m); err != nil {
		return nil, err
	}
	s.CloseWrite()
	reply := new(pb.Message)
	err = protodelim.UnmarshalOptions{MaxSize: maxReplySize}.UnmarshalFrom(bufio.NewReader(s), reply)
	if err != nil && !(errors.Is(err, io.EOF) && m.GetType() == pb.Message_ADD_PROVIDER) {
		return nil, err
	}
	return reply, nil
}

// openStream connects to p at the given addresses only. A peer may list any others in libp2p's
// identify protocol, including private ones.
func (d *DHTClient) openStream(ctx context.Context, p peer.AddrInfo) (network.Stream, error) {
	d.mu.Lock()
	d.lastUsed[p.ID] = time.Now()
	if d.host.Network().Connectedness(p.ID) != network.Connected {
		d.host.Peerstore().ClearAddrs(p.ID)
		d.host.Peerstore().AddAddrs(p.ID, p.Addrs, peerstore.TempAddrTTL)
	}
	d.mu.Unlock()
	if n, ok := d.host.Network().(*swarm.Swarm); ok {
		n.Backoff().Clear(p.ID) // after an outage, libp2p would not dial for up to five minutes
	}
	if err := d.host.Connect(ctx, p); err != nil {
		return nil, err
	}
	return d.host.NewStream(network.WithNoDial(ctx, "connected"), p.ID, amino.ProtocolID)
}
