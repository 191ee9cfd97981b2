package localname

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/net/ipv4"
)

// UnclaimedBoxLabel is the mDNS label of boxes that have no keeper yet.
const UnclaimedBoxLabel = "redhen-new"

const (
	maxLookupResults = 16   // addresses that Lookup returns
	maxResponseSize  = 1500 // bytes per response
)

// Lookup sends an mDNS query for LABEL.local and collects responses until ctx is done. It queries
// from an ephemeral port, so that responses are sent to this socket only (RFC 6762 §6.7). It
// returns IPv4 addresses in ascending order, and accepts an address only if the response came from
// that address.
func Lookup(ctx context.Context, label string) ([]netip.Addr, error) {
	c, err := net.ListenPacket("udp4", ":0")
	if err != nil {
		return nil, fmt.Errorf("look up %s: %w", label, err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.SetReadDeadline(time.Unix(1, 0)) })() // an error here is harmless
	id := uint16(rand.Uint32())
	if err := sendQueryOnAllInterfaces(c, id, label); err != nil {
		return nil, err
	}
	var addrs []netip.Addr
	for buf := make([]byte, maxResponseSize); len(addrs) < maxLookupResults; {
		n, from, err := c.ReadFrom(buf)
		if err != nil {
			break // ctx is done
		}
		if a, ok := parseResponse(buf[:n], id, label); ok && a == senderIP(from) && !slices.Contains(addrs, a) {
			addrs = append(addrs, a)
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return addrs, nil
}

func senderIP(a net.Addr) netip.Addr {
	from, _ := netip.ParseAddrPort(a.String()) // on error, the zero address matches no response
	return from.Addr().Unmap()
}

// sendQueryOnAllInterfaces sends an mDNS query for label.local with the DNS message ID id on every
// multicast interface that is up. It succeeds if the query was sent on at least one interface.
func sendQueryOnAllInterfaces(c net.PacketConn, id uint16, label string) error {
	name, err := dnsmessage.NewName(label + ".local.")
	if err != nil {
		return fmt.Errorf("look up %s: %w", label, err)
	}
	msg := dnsmessage.Message{Header: dnsmessage.Header{ID: id}, Questions: []dnsmessage.Question{{Name: name, Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET}}}
	b, err := msg.Pack()
	if err != nil {
		return fmt.Errorf("look up %s: %w", label, err)
	}
	networks, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("look up %s: %w", label, err)
	}
	p, to := ipv4.NewPacketConn(c), &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 5353}
	sent := false
	for _, ifc := range networks {
		if ifc.Flags&(net.FlagUp|net.FlagMulticast) != net.FlagUp|net.FlagMulticast {
			continue
		}
		if p.SetMulticastInterface(&ifc) == nil {
			_, err := p.WriteTo(b, nil, to)
			sent = sent || err == nil
		}
	}
	if !sent {
		return errors.New("cannot send the query on any network")
	}
	return nil
}

// parseResponse parses the response to the query with the given ID and returns the address in its A
// record.
func parseResponse(b []byte, id uint16, label string) (netip.Addr, bool) {
	var p dnsmessage.Parser
	h, err := p.Start(b)
	if err != nil || !h.Response || h.ID != id || p.SkipAllQuestions() != nil {
		return netip.Addr{}, false
	}
	r, err := p.AnswerHeader()
	if err != nil || r.Type != dnsmessage.TypeA || r.Name.String() != label+".local." {
		return netip.Addr{}, false
	}
	a, err := p.AResource()
	if err != nil {
		return netip.Addr{}, false
	}
	return netip.AddrFrom4(a.A), true
}
