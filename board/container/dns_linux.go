package container

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"
)

const (
	dnsPort             = 53
	dnsWorkers          = 8 // for UDP; TCP has two
	maxQueriesPerSecond = 100
)

// dockerResolverAddr is the address of Docker's DNS server, which configuration files often name.
var dockerResolverAddr = netip.AddrFrom4([4]byte{127, 0, 0, 11})

// routeDockerResolver runs in a container's namespace, and sends what is addressed to Docker's DNS
// server to the gateway. A socket in the namespace itself would take port 53 from the program.
func (e *endpoint) routeDockerResolver() error {
	link, err := netlink.LinkByName(gatewayLink)
	if err != nil {
		return fmt.Errorf("find %s: %w", gatewayLink, err)
	}
	return errors.Join(allowLoopbackAddrs(gatewayLink), netlink.RouteAdd(&netlink.Route{
		LinkIndex: link.Attrs().Index,
		Dst:       hostNet(dockerResolverAddr),
		Src:       e.addr.AsSlice(),
		Table:     unix.RT_TABLE_LOCAL, // it has the route of 127.0.0.0/8, and precedes the main table
	}))
}

// allowLoopbackAddrs lets an interface of the current namespace carry packets from and to 127.0.0.0/8.
// The gateway treats all these addresses as its own, so it never forwards such a packet to a container.
func allowLoopbackAddrs(link string) error {
	return writeText("/proc/sys/net/ipv4/conf/"+link+"/route_localnet", "1")
}

// serveDNS answers queries at the gateway until the network is closed. Queries beyond the limits
// wait in the socket's buffer, and the kernel drops them when that is full.
func (n *Network) serveDNS() error {
	limiter := rate.NewLimiter(maxQueriesPerSecond, maxQueriesPerSecond)
	return errors.Join(n.serveDNSAt(gatewayAddr, limiter), n.serveDNSAt(dockerResolverAddr, limiter))
}

func (n *Network) serveDNSAt(addr netip.Addr, limiter *rate.Limiter) error {
	var udp *net.UDPConn
	err := n.gateway.run(func() (err error) {
		udp, err = net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(addr, dnsPort)))
		return err
	})
	if err != nil {
		return err
	}
	context.AfterFunc(n.ctx, func() { udp.Close() })
	tcp, err := n.listenAt(addr, dnsPort)
	if err != nil {
		return err
	}
	f := forwarder{n.cfg, func(a netip.Addr) bool { return containsAddr(*n.blocked.Load(), a) }, n.containerAddrs}
	startWorkers := func(count int, serveOne func()) {
		for range count {
			n.tasks.Go(func() {
				for limiter.Wait(n.ctx) == nil {
					serveOne()
				}
			})
		}
	}
	startWorkers(dnsWorkers, func() {
		query := make([]byte, maxUDPMessageSize)
		size, from, _ := udp.ReadFromUDPAddrPort(query) // after an error the query is empty
		if response := f.respond(n.ctx, query[:size], maxUDPMessageSize); response != nil {
			udp.WriteToUDPAddrPort(response, from) // the program repeats a query without a response
		}
	})
	startWorkers(2, func() {
		if conn, err := tcp.Accept(); err == nil {
			f.serveConn(n.ctx, conn, limiter)
		}
	})
	return nil
}

// serveConn answers the queries on a TCP connection, and closes it.
func (f forwarder) serveConn(ctx context.Context, conn net.Conn, limiter *rate.Limiter) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout+time.Second)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.Close() })
	var size uint16
	for binary.Read(conn, binary.BigEndian, &size) == nil && limiter.Wait(ctx) == nil {
		query, _ := io.ReadAll(io.LimitReader(conn, int64(size))) // a partial query is invalid
		response := f.respond(ctx, query, math.MaxUint16)
		conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(response))), response...)) // the next read fails too
	}
}
