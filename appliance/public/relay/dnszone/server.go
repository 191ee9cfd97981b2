package dnszone

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	rescanInterval    = 10 * time.Second // how often the server looks for new addresses of the machine
	tcpQueryTimeout   = 5 * time.Second  // for receiving a query and sending its response
	maxQueriesPerConn = 256
	errorBackoff      = 50 * time.Millisecond
	freePortAttempts  = 10
)

// ErrListen is wrapped by every error of [Listen].
var ErrListen = errors.New("listen for DNS queries")

// Server answers DNS queries over UDP and TCP.
//
// The server binds each address separately. The wildcard address is not available on machines where
// systemd-resolved listens on 127.0.0.53, and a response must come from the address that was asked.
type Server struct {
	cfg       Config
	port      uint16
	wantedIPs func() ([]netip.Addr, error)
	limiter   limiter

	mu        sync.Mutex
	listeners map[netip.Addr]*listener
}

// listener holds the two sockets of one address.
type listener struct {
	udp     *net.UDPConn
	tcp     *net.TCPListener
	serving bool
}

// Listen opens the server's sockets. If it can bind some of the machine's addresses but not all, it
// succeeds, and Run keeps trying the others. The caller must call Run or Close.
func Listen(cfg Config) (*Server, error) {
	addr, err := net.ResolveTCPAddr("tcp", cfg.Addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrListen, err)
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Server{cfg: cfg, port: uint16(addr.Port), wantedIPs: machineIPs, listeners: map[netip.Addr]*listener{}}
	s.limiter.seed = maphash.MakeSeed()
	if ip := addr.AddrPort().Addr().Unmap(); ip.IsValid() && !ip.IsUnspecified() {
		s.wantedIPs = func() ([]netip.Addr, error) { return []netip.Addr{ip}, nil }
	}
	if err := s.updateListeners(); err != nil {
		if len(s.listeners) == 0 {
			return nil, fmt.Errorf("%w: %w", ErrListen, err)
		}
		cfg.Logger.Warn("cannot listen for DNS queries on every address", "err", err)
	}
	return s, nil
}

// machineIPs includes private addresses, because a server behind 1:1 NAT receives queries on them.
func machineIPs() ([]netip.Addr, error) {
	addrs, err := net.InterfaceAddrs()
	var ips []netip.Addr
	for _, addr := range addrs {
		if prefix, err := netip.ParsePrefix(addr.String()); err == nil && prefix.Addr().IsGlobalUnicast() {
			ips = append(ips, prefix.Addr())
		}
	}
	return ips, err
}

// updateListeners binds the wanted addresses and releases all others.
func (s *Server) updateListeners() error {
	ips, err := s.wantedIPs()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for ip, l := range s.listeners {
		if !slices.Contains(ips, ip) {
			l.close()
			delete(s.listeners, ip)
		}
	}
	var failures []error
	for _, ip := range ips {
		if s.listeners[ip] != nil {
			continue
		}
		if l, err := bind(netip.AddrPortFrom(ip, s.port)); err != nil {
			failures = append(failures, err)
		} else {
			s.listeners[ip] = l
		}
	}
	return errors.Join(failures...)
}

// bind opens the same port for TCP and UDP. Port 0 selects one that is free for both.
func bind(addr netip.AddrPort) (*listener, error) {
	for attempt := 1; ; attempt++ {
		tcp, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(addr))
		if err != nil {
			return nil, err
		}
		udp, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(tcp.Addr().(*net.TCPAddr).AddrPort()))
		if err == nil {
			return &listener{udp: udp, tcp: tcp}, nil
		}
		tcp.Close()
		if addr.Port() != 0 || attempt == freePortAttempts {
			return nil, err
		}
	}
}

func (l *listener) close() {
	l.udp.Close()
	l.tcp.Close()
}

// Addrs returns the addresses on which the server listens, in ascending order.
func (s *Server) Addrs() []netip.AddrPort {
	s.mu.Lock()
	defer s.mu.Unlock()
	var addrs []netip.AddrPort
	for _, ip := range slices.SortedFunc(maps.Keys(s.listeners), netip.Addr.Compare) {
		addrs = append(addrs, s.listeners[ip].tcp.Addr().(*net.TCPAddr).AddrPort())
	}
	return addrs
}

// Close releases the sockets of a server that is not running.
func (s *Server) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		l.close()
	}
	clear(s.listeners)
}

// Run answers queries until ctx is done, and then closes the server.
func (s *Server) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer s.Close()
	for {
		s.serveNewListeners(ctx, &wg)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(rescanInterval):
		}
		if err := s.updateListeners(); err != nil {
			s.cfg.Logger.Debug("cannot listen for DNS queries on every address", "err", err)
		}
	}
}

func (s *Server) serveNewListeners(ctx context.Context, wg *sync.WaitGroup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		if !l.serving {
			l.serving = true
			wg.Go(func() { s.serveUDP(l.udp) })
			wg.Go(func() { s.serveTCP(ctx, l.tcp, wg) })
		}
	}
}

// serveUDP answers one query at a time, so that a flood fills only the socket's buffer.
func (s *Server) serveUDP(conn *net.UDPConn) {
	buf := make([]byte, maxUDPBytes)
	for {
		n, client, err := conn.ReadFromUDPAddrPort(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			time.Sleep(errorBackoff)
			continue
		}
		via := overUDP
		if !s.limiter.allowAnswer(client.Addr(), time.Now()) {
			via = overUDPRateLimited
		}
		if response := s.cfg.respond(buf[:n], via); response != nil {
			conn.WriteToUDPAddrPort(response, client) // the client asks again if this fails
		}
	}
}

func (s *Server) serveTCP(ctx context.Context, l *net.TCPListener, wg *sync.WaitGroup) {
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			time.Sleep(errorBackoff) // the process may have run out of file descriptors
			continue
		}
		client := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr()
		if !s.limiter.acquireConn(client) {
			conn.Close()
			continue
		}
		wg.Go(func() {
			defer s.limiter.releaseConn(client)
			s.serveConn(ctx, &dns.Conn{Conn: conn})
		})
	}
}

func (s *Server) serveConn(ctx context.Context, conn *dns.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	buf := make([]byte, maxUDPBytes)
	for range maxQueriesPerConn {
		conn.SetDeadline(time.Now().Add(tcpQueryTimeout))
		n, err := conn.Read(buf)
		if err != nil {
			return
		}
		response := s.cfg.respond(buf[:n], overTCP)
		if response == nil {
			return
		}
		if _, err := conn.Write(response); err != nil {
			return
		}
	}
}
