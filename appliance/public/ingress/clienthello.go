package ingress

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// maxClientHelloSize bounds what a client may send before it has named whom it wants, in bytes.
// Browsers need 500 to 2,500.
const maxClientHelloSize = 16 << 10

// errInvalidClientHello says that what came first is no greeting of TLS, or names nobody.
var errInvalidClientHello = errors.New("ingress: no greeting of TLS with a name")

// clientHello is what a client asks for before anything is encrypted.
type clientHello struct {
	serverName    string   // whom: in lower case, without the dot at the end
	alpnProtocols []string // what it wants to speak
	rawBytes      []byte   // what was read, for the one who answers
}

// isACMEChallenge reports whether this is an authority that looks whether we hold the name (RFC 8737).
func (h clientHello) isACMEChallenge() bool {
	return len(h.alpnProtocols) == 1 && h.alpnProtocols[0] == "acme-tls/1"
}

// readClientHello reads a ClientHello (RFC 8446 §4.1.2), and perhaps more that came with it: raw has all.
// The parser is that of crypto/tls: it is stopped as soon as it has understood.
func readClientHello(r io.Reader) (h clientHello, err error) {
	var seen bytes.Buffer
	src := &readOnlyConn{r: io.TeeReader(io.LimitReader(r, maxClientHelloSize), &seen)}
	parsed := false
	server := tls.Server(src, &tls.Config{GetConfigForClient: func(c *tls.ClientHelloInfo) (*tls.Config, error) {
		parsed = true
		h.serverName, h.alpnProtocols = normalizeHostName(c.ServerName), c.SupportedProtos
		return nil, errInvalidClientHello // that is all
	}})
	err = server.HandshakeContext(context.Background())
	h.rawBytes = seen.Bytes()
	switch {
	case src.readErr != nil && !parsed:
		return clientHello{}, src.readErr
	case !parsed || h.serverName == "":
		return clientHello{}, errors.Join(errInvalidClientHello, err)
	}
	return h, nil
}

// normalizeHostName is a name as it is compared.
func normalizeHostName(s string) string { return strings.ToLower(strings.TrimSuffix(s, ".")) }

// readOnlyConn is a connection that is only read from.
type readOnlyConn struct {
	r       io.Reader
	readErr error // of reading
}

var _ net.Conn = (*readOnlyConn)(nil)

func (d *readOnlyConn) Read(b []byte) (int, error) {
	n, err := d.r.Read(b)
	if err != nil {
		d.readErr = err
	}
	return n, err
}
func (d *readOnlyConn) Write(b []byte) (int, error)      { return len(b), nil }
func (d *readOnlyConn) Close() error                     { return nil }
func (d *readOnlyConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (d *readOnlyConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (d *readOnlyConn) SetDeadline(time.Time) error      { return nil }
func (d *readOnlyConn) SetReadDeadline(time.Time) error  { return nil }
func (d *readOnlyConn) SetWriteDeadline(time.Time) error { return nil }

// RequestHost is the name that a request asks for, in lower case, without port and last dot.
func RequestHost(r *http.Request) string {
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return normalizeHostName(host)
}
