// Package tunnel implements the connection between the runner of a service and its box.
//
// The runner upgrades an HTTP request for [Path]. TLS 1.3 runs inside, pinned to the box's Ed25519
// key, and yamux runs inside TLS. The runner's first stream carries requests for the lease. Its
// other streams are S3 connections. The streams that the box opens are HTTP connections to the
// program.
package tunnel

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"time"

	"github.com/libp2p/go-yamux/v5"

	"redhen/appliance/feature/services/lease"
	"redhen/provision/ident"
	"redhen/provision/wire"
)

// Path is the URL path at which a box accepts runners.
const Path = "/v1/runner"

const (
	upgradeProtocol  = "redhen-runner/1"
	handshakeTimeout = 10 * time.Second
	maxMessageBytes  = 4 << 10
	// maxStreams limits the streams that each side may have open. A stream buffers up to 256 KiB.
	maxStreams = 160
)

var (
	// ErrWrongBox means that the box at the address is not the one that issued the token.
	ErrWrongBox = errors.New("another box issued the token")
	// ErrRefused means that the token is invalid, revoked or for another service.
	ErrRefused = errors.New("the box refused the token")
)

// Credentials are the first message of a runner.
type Credentials struct {
	Service string `cbor:"1,keyasint"`
	Token   string `cbor:"2,keyasint"`
}

// Reply is the box's answer to [Credentials] or to a [lease.Request].
type Reply struct {
	Lease lease.Reply `cbor:"1,keyasint"`
	// URL is the origin of the service, and Issuer is the circle's OpenID Connect issuer. Both are
	// empty if the circle has no public name.
	URL    string `cbor:"2,keyasint,omitempty"`
	Issuer string `cbor:"3,keyasint,omitempty"`
	// Error describes a failure. The failure is temporary unless IsRefused is set.
	Error     string `cbor:"4,keyasint,omitempty"`
	IsRefused bool   `cbor:"5,keyasint,omitempty"`
}

func errorReply(err error) Reply {
	if err == nil {
		return Reply{}
	}
	return Reply{Error: fmt.Sprintf("%.500s", err), IsRefused: errors.Is(err, ErrRefused)}
}

func (r Reply) err() error {
	switch {
	case r.IsRefused:
		return ErrRefused
	case r.Error != "":
		return errors.New(r.Error)
	}
	return nil
}

// Conn is one end of a tunnel. It is a net.Listener for the streams that the other end opens.
type Conn struct {
	*yamux.Session
	control net.Conn
}

func yamuxConfig() *yamux.Config {
	cfg := yamux.DefaultConfig()
	cfg.MaxIncomingStreams, cfg.MaxStreamWindowSize, cfg.LogOutput = maxStreams, cfg.InitialStreamWindowSize, io.Discard
	return cfg
}

// Dial connects to the box at boxURL. It sends the credentials only after the box has proved that
// it has the given ID. The transport must use HTTP/1.1.
func Dial(ctx context.Context, transport http.RoundTripper, boxURL string, box ident.BoxID, creds Credentials) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := requestUpgrade(ctx, transport, boxURL)
	if err != nil {
		return nil, err
	}
	keepOpen := context.AfterFunc(ctx, func() { raw.Close() })
	secure := tls.Client(raw, pinnedTLSConfig(box))
	reply, err := exchange(secure, creds)
	if err = errors.Join(err, reply.err()); err != nil {
		return nil, err
	}
	c := &Conn{}
	if c.Session, err = yamux.Client(secure, yamuxConfig(), nil); err != nil {
		return nil, err
	}
	if c.control, err = c.Open(ctx); err != nil {
		return nil, err
	}
	keepOpen()
	return c, nil
}

// requestUpgrade returns the connection after the HTTP upgrade. The transport has buffered nothing
// beyond the response, because the client speaks first in TLS.
func requestUpgrade(ctx context.Context, transport http.RoundTripper, boxURL string) (conn net.Conn, err error) {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) { conn = info.Conn }})
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, boxURL+Path, nil)
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {upgradeProtocol}}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusSwitchingProtocols {
		resp.Body.Close()
		return nil, fmt.Errorf("%s does not accept runners: status %d", boxURL, resp.StatusCode)
	}
	return conn, nil
}

func pinnedTLSConfig(box ident.BoxID) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // the key is compared below, in place of a certificate chain
		VerifyConnection: func(s tls.ConnectionState) error {
			if !box.PublicKey().Equal(s.PeerCertificates[0].PublicKey) {
				return ErrWrongBox
			}
			return nil
		},
	}
}

func exchange(c net.Conn, message any) (reply Reply, err error) {
	if err = wire.Write(c, message); err == nil {
		err = wire.Read(c, maxMessageBytes, &reply)
	}
	return reply, err
}

// Call sends a request to the box and waits for the reply. It closes the tunnel if no reply
// arrives. Calls must not overlap.
func (c *Conn) Call(req lease.Request) (Reply, error) {
	c.control.SetDeadline(time.Now().Add(lease.RequestTimeout + 2*time.Second))
	reply, err := exchange(c.control, req)
	if err != nil {
		c.Close()
		return Reply{}, fmt.Errorf("connection to the box: %w", err)
	}
	return reply, reply.err()
}

// Upgrade answers the request of [Dial], also if it returns an error. The runner receives the error
// of authenticate, which should be [ErrRefused] if trying again is pointless.
func Upgrade(w http.ResponseWriter, r *http.Request, boxKey ident.Key, authenticate func(Credentials) error) (*Conn, error) {
	raw, err := hijack(w, r)
	if err != nil {
		w.Header().Set("Upgrade", upgradeProtocol)
		http.Error(w, `This address is for "redhen service run".`, http.StatusUpgradeRequired)
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), handshakeTimeout)
	defer cancel()
	keepOpen := context.AfterFunc(ctx, func() { raw.Close() })
	secure, err := acceptHandshake(raw, boxKey, authenticate)
	if err != nil {
		return nil, err
	}
	c := &Conn{}
	if c.Session, err = yamux.Server(secure, yamuxConfig(), nil); err != nil {
		return nil, err
	}
	if c.control, err = c.Accept(); err != nil {
		return nil, err
	}
	keepOpen()
	return c, nil
}

func hijack(w http.ResponseWriter, r *http.Request) (net.Conn, error) {
	if r.Header.Get("Upgrade") != upgradeProtocol {
		return nil, errors.New("the request is not from a runner")
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	return conn, err
}

func acceptHandshake(raw net.Conn, boxKey ident.Key, authenticate func(Credentials) error) (net.Conn, error) {
	key, template := ed25519.NewKeyFromSeed(boxKey.Seed()), &x509.Certificate{}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	if _, err := io.WriteString(raw, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+upgradeProtocol+"\r\n\r\n"); err != nil {
		return nil, err
	}
	secure := tls.Server(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}},
	})
	var creds Credentials
	if err := wire.Read(secure, maxMessageBytes, &creds); err != nil {
		return nil, err
	}
	err = authenticate(creds)
	return secure, errors.Join(err, wire.Write(secure, errorReply(err)))
}

// ServeCalls answers the runner's requests until the tunnel closes or the runner has been silent
// for the duration of a lease. If handle returns [ErrRefused], ServeCalls returns without a reply,
// and the runner learns the reason when it connects again.
func (c *Conn) ServeCalls(handle func(lease.Request) (Reply, error)) error {
	for {
		var req lease.Request
		c.control.SetDeadline(time.Now().Add(lease.Duration))
		if err := wire.Read(c.control, maxMessageBytes, &req); err != nil {
			return err
		}
		reply, err := handle(req)
		if errors.Is(err, ErrRefused) {
			return err
		}
		if err != nil {
			reply = errorReply(err)
		}
		if err := wire.Write(c.control, reply); err != nil {
			return err
		}
	}
}
