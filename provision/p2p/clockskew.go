package p2p

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/pnet"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	libp2pquic "github.com/libp2p/go-libp2p/p2p/transport/quic"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"

	"redhen/provision/ident"
)

// A board without a clock chip starts in the past, and its friends are those who can tell it
// the time: so no link may depend on that. A box is known by its key, and signs its
// certificate itself, so that the dates in it prove nothing. libp2p checks them all the same.

// clockIndependentSecurity secures TCP and what passes relays: by Noise, which knows no dates, and with boxes
// of the first release by TLS.
func clockIndependentSecurity(c *libp2p.Config) error {
	return c.Apply(libp2p.Security(noise.ID, noise.New), libp2p.Security(libp2ptls.ID, libp2ptls.New))
}

// newClockIndependentQUIC makes libp2p's QUIC, which has TLS alone, with a certificate that is good by any clock.
func newClockIndependentQUIC(key crypto.PrivKey, cm *quicreuse.ConnManager, psk pnet.PSK, gater connmgr.ConnectionGater, limits network.ResourceManager) (transport.Transport, error) {
	return libp2pquic.NewTransport(key, cm, psk, gater, limits, libp2pquic.WithTLSIdentityOption(libp2ptls.WithCertTemplate(nonExpiringCertTemplate())))
}

// nonExpiringCertTemplate is what a certificate says beside its key: as libp2p has it, but that it was good
// when computers began to count, and that it does not end (RFC 5280, 4.1.2.5).
func nonExpiringCertTemplate() *x509.Certificate {
	return &x509.Certificate{
		SerialNumber: big.NewInt(1 + rand.Int64N(1<<62)),
		Subject:      pkix.Name{SerialNumber: big.NewInt(rand.Int64N(1 << 62)).String()},
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
	}
}

// reservationTTL is how long relays keep a reservation.
const reservationTTL = time.Hour

// requestReservation asks a relay to pass callers on, and returns until when it does by our clock. The relay
// names the end by its own: libp2p reports an error when that seems past, but the place is kept.
func (h *Host) requestReservation(ctx context.Context, relay peer.AddrInfo) (until time.Time, err error) {
	_, err = client.Reserve(ctx, h.libp2pHost, relay)
	if reservationErr, _ := errors.AsType[client.ReservationError](err); err != nil && !strings.Contains(reservationErr.Reason, "expiration date in the past") {
		return until, err
	}
	return time.Now().Add(reservationTTL), nil
}

// hasOpenPairingWindow reports whether a member lets strangers in. One that is linked tells when it shuts its
// door, so the date, which is by its clock, counts only while it is not.
func (h *Host) hasOpenPairingWindow(box ident.BoxID, now time.Time) bool {
	until := h.addrBook.PairingWindowEnd(box)
	return !until.IsZero() && (now.Before(until) || h.libp2pHost.Network().Connectedness(toPeerID(box)) == network.Connected)
}
