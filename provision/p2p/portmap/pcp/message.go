package pcp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// These sizes and codes are defined in RFC 6887. All integers are big-endian.
const (
	pcpVersion     = 2
	opcodeMap      = 1
	responseBit    = 0x80
	mapMessageSize = 60 // 24-byte header plus 36-byte MAP payload
	maxMessageSize = 1100
)

// These are the IANA protocol numbers.
const (
	ProtocolTCP uint8 = 6
	ProtocolUDP uint8 = 17
)

// ResultCode is the result code in a router's response (RFC 6887, 7.4). Zero means success.
type ResultCode uint8

// String returns the name that the RFC gives the result code.
func (r ResultCode) String() string {
	names := [...]string{
		"success", "unsupported version", "not authorized", "malformed request", "unsupported opcode", "unsupported option",
		"malformed option", "network failure", "no resources", "unsupported protocol", "user exceeded quota",
		"cannot provide external", "address mismatch", "excessive remote peers",
	}
	if int(r) < len(names) {
		return names[r]
	}
	return fmt.Sprintf("result %d", uint8(r))
}

// Error implements the error interface.
func (r ResultCode) Error() string { return "router refuses: " + r.String() }

// mapMessage is a MAP request or response.
type mapMessage struct {
	lifetime     time.Duration // in whole seconds; 0 deletes the mapping
	clientAddr   netip.Addr    // requests only
	resultCode   ResultCode    // responses only
	epochSeconds uint32        // responses only: seconds since the router lost its mappings
	nonce        [12]byte
	protocol     uint8
	internalPort uint16
	externalAddr netip.AddrPort // suggested in a request, assigned in a response
}

// encodeRequest encodes m as a MAP request (RFC 6887, 7.1 and 11.1).
func (m mapMessage) encodeRequest() []byte {
	b := make([]byte, mapMessageSize)
	b[0], b[1] = pcpVersion, opcodeMap
	binary.BigEndian.PutUint32(b[4:], uint32(m.lifetime/time.Second))
	client := m.clientAddr.As16()
	copy(b[8:24], client[:])
	m.encodePayload(b)
	return b
}

// encodePayload writes the MAP payload, which has the same layout in requests and responses.
func (m mapMessage) encodePayload(b []byte) {
	copy(b[24:36], m.nonce[:])
	b[36] = m.protocol
	binary.BigEndian.PutUint16(b[40:], m.internalPort)
	binary.BigEndian.PutUint16(b[42:], m.externalAddr.Port())
	external := m.externalAddr.Addr().As16()
	copy(b[44:60], external[:])
}

var errInvalidResponse = errors.New("invalid PCP response")

// decodeResponse decodes a MAP response. It ignores any options that follow the payload.
func decodeResponse(b []byte) (m mapMessage, err error) {
	if len(b) < 24 || len(b) > maxMessageSize || len(b)%4 != 0 || b[0] != pcpVersion || b[1] != opcodeMap|responseBit {
		// A router that supports only NAT-PMP replies with version 0 and "unsupported version".
		return m, errInvalidResponse
	}
	m.resultCode = ResultCode(b[3])
	m.lifetime = time.Duration(binary.BigEndian.Uint32(b[4:])) * time.Second
	m.epochSeconds = binary.BigEndian.Uint32(b[8:])
	if len(b) < mapMessageSize {
		return m, errInvalidResponse
	}
	copy(m.nonce[:], b[24:36])
	m.protocol = b[36]
	m.internalPort = binary.BigEndian.Uint16(b[40:])
	addr := netip.AddrFrom16([16]byte(b[44:60])).Unmap()
	m.externalAddr = netip.AddrPortFrom(addr, binary.BigEndian.Uint16(b[42:]))
	return m, nil
}
