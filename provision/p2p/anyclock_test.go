package p2p

import (
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/netaddr"
)

// TestABoxIsReachedByAnyClock: a board without a clock chip starts in the past, and needs its
// friends to be told the time. Here the friend has the computer's clock, and the box that of a
// synctest bubble, which begins in 2000 and sleeps as long as it should; the sockets are real.
func TestABoxIsReachedByAnyClock(t *testing.T) {
	friend := testHost(t, Config{})
	run(t, friend)
	friend.OpenDoor(time.Now().Add(time.Hour))
	to, at := mustPeer(friend.Self()), friend.Addrs()[0]
	other := mustPeer(newKey(t).BoxID())
	now := time.Now()
	for name, clock := range map[string]time.Time{
		"in the year 2000": {}, "four hours behind": now.Add(-4 * time.Hour), "a year ahead": now.AddDate(1, 0, 0),
	} {
		for _, way := range netaddr.Both(at) {
			t.Run(name+way.String()[len("/ip4/127.0.0.1"):][:4], func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					time.Sleep(time.Until(clock))
					box := testHost(t, Config{})
					defer box.Close()
					box.guests.addPartner(friend.Self()) // the ticket names it
					box.guests.addPartner(boxID(other))
					if err := greet(t, box, to, way); err != nil {
						t.Errorf("not linked: %v", err)
					}
					if err := greet(t, box, other, way); !isMismatch(err) {
						t.Errorf("another key is taken for the friend's: %v", err)
					}
				})
			})
		}
	}
}

// greet connects, and waits for the first bytes that the other side sends on a stream. It uses the
// transport directly: the swarm dials on a timer, and the timers of a bubble may not fire while
// anybody waits for a socket.
func greet(t *testing.T, h *Host, to peer.ID, way ma.Multiaddr) error {
	conn, err := h.h.Network().(*swarm.Swarm).TransportForDialing(way).Dial(t.Context(), way, to)
	if err != nil {
		return err
	}
	defer conn.Close()
	s, err := conn.OpenStream(t.Context())
	if err != nil {
		return err
	}
	defer s.Reset()
	if _, err := io.WriteString(s, "\x13/multistream/1.0.0\n"); err != nil {
		return err
	}
	_, err = s.Read(make([]byte, 1))
	return err
}

func isMismatch(err error) bool {
	return err != nil && strings.Contains(err.Error(), "peer id mismatch")
}

// The clocks are as above. The box is reached through its friend, by strangers while its door is open.
func TestAFriendRelaysByAnyClock(t *testing.T) {
	for name, clock := range map[string]time.Time{"in the year 2000": {}, "a year ahead": time.Now().AddDate(1, 0, 0)} {
		t.Run(name, func(t *testing.T) {
			friend, key, now := testHost(t, Config{}), newKey(t), time.Now()
			friend.guests.set([]ident.BoxID{friend.Self(), key.BoxID()})
			run(t, friend)
			to := mustPeer(friend.Self())
			boxAt, connected := make(chan ma.Multiaddr), make(chan error)
			go func() { // the friend dials, because its timers fire: see greet
				connected <- friend.h.Connect(t.Context(), peer.AddrInfo{ID: mustPeer(key.BoxID()), Addrs: []ma.Multiaddr{<-boxAt}})
			}()
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(clock))
				box := testHost(t, Config{Key: key})
				defer box.Close()
				box.guests.addPartner(friend.Self())
				box.guests.serving.Store(true)
				boxAt <- netaddr.QUIC(box.Addrs()[0])
				if err := <-connected; err != nil {
					t.Fatal(err)
				}
				for box.h.Network().Connectedness(to) != network.Connected { // the box accepts a moment later
					runtime.Gosched()
				}
				if until, err := box.reserve(t.Context(), peer.AddrInfo{ID: to}); err != nil || time.Until(until) != reservedFor {
					t.Errorf("reserved until %v: %v", until, err)
				}
				for _, left := range []time.Duration{time.Minute, 0} {
					box.book.Publish(nil, nil, time.Now().Add(left), addrbook.Reach{})
					friend.book.Put(box.Record(), friend.guests.member)
					if open := friend.guests.doors(box.Self(), now); open != (left > 0) {
						t.Errorf("a door that is open for %v: strangers pass: %t", left, open)
					}
				}
			})
		})
	}
}
