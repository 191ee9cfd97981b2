// Package rendezvous is the last rung of the ladder: computers of strangers, by which
// two boxes that nobody can call find each other. The public DHT keeps where a box is,
// and public relays pass the first words, until the boxes have punched a way of their own.
//
// What strangers learn: that the addresses of a house and a key made of the box's name
// belong together. A box that is not known by name cannot be found.
package rendezvous

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"

	"redhen/provision/ident"
)

const (
	maxAddrs     = 8 // taken from one answer
	maxProviders = 4 // looked at for one box
)

// ErrNoDHTPeers says that no stranger answers.
var ErrNoDHTPeers = errors.New("rendezvous: no stranger answers")

// Config says how strangers are met.
type Config struct {
	// NewHost makes a host that listens nowhere, for the talk with strangers. Its name
	// must not be that of the box.
	NewHost func(...libp2p.Option) (host.Host, error)
	// BootstrapPeers is whom to ask first; nil = the public DHT's own.
	BootstrapPeers []peer.AddrInfo
	Logger         *slog.Logger // nil = none
}

// DHTClient is a client of the DHT. It is safe for concurrent use.
type DHTClient struct {
	cfg            Config
	host           host.Host
	dht            *dht.IpfsDHT
	announcedAddrs atomic.Pointer[[]ma.Multiaddr] // of the box, as last announced

	announceMu sync.Mutex // one at a time
}

var _ io.Closer = (*DHTClient)(nil)

// Connect connects to the DHT.
func Connect(ctx context.Context, cfg Config) (*DHTClient, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &DHTClient{cfg: cfg}
	s.announcedAddrs.Store(&[]ma.Multiaddr{})
	if cfg.BootstrapPeers == nil {
		s.cfg.BootstrapPeers = dht.GetDefaultBootstrapPeerAddrInfos()
	}
	var err error
	s.host, err = cfg.NewHost(libp2p.AddrsFactory(func([]ma.Multiaddr) []ma.Multiaddr { return *s.announcedAddrs.Load() }))
	if err != nil {
		return nil, fmt.Errorf("meet strangers: %w", err)
	}
	s.dht, err = dht.New(s.host, dht.Mode(dht.ModeClient), dht.BootstrapPeers(s.cfg.BootstrapPeers...), dht.DisableAutoRefresh())
	if err == nil {
		err = s.bootstrap(ctx)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("meet strangers: %w", err)
	}
	return s, nil
}

// bootstrap connects to those who are asked first, and learns of their neighbours.
func (s *DHTClient) bootstrap(ctx context.Context) error {
	var wg sync.WaitGroup
	var connected atomic.Int32
	for _, p := range s.cfg.BootstrapPeers {
		wg.Go(func() {
			if s.host.Connect(ctx, p) == nil {
				connected.Add(1)
			}
		})
	}
	wg.Wait()
	if connected.Load() == 0 {
		return ErrNoDHTPeers
	}
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for s.dht.RoutingTable().Size() == 0 { // whoever is met is first asked whether it serves
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ErrNoDHTPeers
		}
	}
	select {
	case err := <-s.dht.RefreshRoutingTable():
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close ends the talk.
func (s *DHTClient) Close() error {
	if s.dht != nil {
		s.dht.Close()
	}
	return s.host.Close()
}

// dhtKey is where the DHT keeps what belongs to a box.
func dhtKey(box ident.BoxID) cid.Cid {
	sum := sha256.Sum256([]byte("redhen box " + string(box)))
	h, err := multihash.Encode(sum[:], multihash.SHA2_256)
	if err != nil {
		panic(err) // a hash of the right length always encodes
	}
	return cid.NewCidV1(cid.Raw, h)
}

// Announce tells where a box is. Strangers forget it after a day or two.
func (s *DHTClient) Announce(ctx context.Context, box ident.BoxID, addrs []ma.Multiaddr) error {
	s.announceMu.Lock()
	defer s.announceMu.Unlock()
	addrs = slices.Clone(addrs[:min(len(addrs), maxAddrs)])
	s.announcedAddrs.Store(&addrs)
	if err := s.dht.Provide(ctx, dhtKey(box), true); err != nil {
		return fmt.Errorf("announce: %w", err)
	}
	return nil
}

// FindAddrs returns where a box said it is, the newest or not: hints, proved by connecting.
func (s *DHTClient) FindAddrs(ctx context.Context, box ident.BoxID) (addrs []ma.Multiaddr) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for p := range s.dht.FindProvidersAsync(ctx, dhtKey(box), maxProviders) {
		for _, a := range p.Addrs[:min(len(p.Addrs), maxAddrs)] {
			if !slices.ContainsFunc(addrs, a.Equal) {
				addrs = append(addrs, a)
			}
		}
		if len(addrs) > 0 {
			return addrs // further ones are older, and a person waits
		}
	}
	return addrs
}

// RelayCandidates returns strangers that offer to relay, those met first.
func (s *DHTClient) RelayCandidates(ctx context.Context, max int) (list []peer.AddrInfo) {
	for _, p := range s.dht.RoutingTable().ListPeers() {
		if ctx.Err() != nil || len(list) == max {
			break
		}
		got, err := s.host.Peerstore().SupportsProtocols(p, proto.ProtoIDv2Hop)
		addrs := s.host.Peerstore().Addrs(p)
		if err == nil && len(got) > 0 && len(addrs) > 0 {
			list = append(list, peer.AddrInfo{ID: p, Addrs: addrs[:min(len(addrs), maxAddrs)]})
		}
	}
	return list
}

// QueryTimeout is how long a search may take: the public DHT is wide.
const QueryTimeout = 30 * time.Second
