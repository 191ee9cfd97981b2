package pcp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// Sizes and numbers of RFC 6887. All integers are big-endian.
const (
	pcpVersion     = 2
	opcodeMap      = 1
	responseBit    = 0x80
	mapMessageSize = 60 // header of 24 bytes and the 36 of MAP
	maxMessageSize = 1100
)

// Protocols by their IANA numbers.
const (
	ProtocolTCP uint8 = 6
	ProtocolUDP uint8 = 17
)

// ResultCode is the router's answer to a request (RFC 6887, 7.4); 0 is success.
type ResultCode uint8

// String returns the name of the RFC.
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

// Error makes a result an error.
func (r ResultCode) Error() string { return "router refuses: " + r.String() }

// mapMessage is a MAP request, or the answer to one.
type mapMessage struct {
	lifetime     time.Duration // whole seconds; 0 ends the mapping
	clientAddr   netip.Addr    // of a request
	result       ResultCode    // of an answer
	epoch        uint32        // of an answer: seconds since the router lost its mappings
	nonce        [12]byte
	protocol     uint8
	internalPort uint16
	externalAddr netip.AddrPort // suggested, or assigned
}

// encodeRequest encodes a MAP request (RFC 6887, 7.1 and 11.1).
func (m mapMessage) encodeRequest() []byte {
	b := make([]byte, mapMessageSize)
	b[0], b[1] = pcpVersion, opcodeMap
	binary.BigEndian.PutUint32(b[4:], uint32(m.lifetime/time.Second))
	client := m.clientAddr.As16()
	copy(b[8:24], client[:])
	m.encodePayload(b)
	return b
}

// encodeResponse encodes what a router says to it (RFC 6887, 7.2 and 11.1).
func (m mapMessage) encodeResponse() []byte {
	b := make([]byte, mapMessageSize)
	b[0], b[1], b[3] = pcpVersion, opcodeMap|responseBit, byte(m.result)
	binary.BigEndian.PutUint32(b[4:], uint32(m.lifetime/time.Second))
	binary.BigEndian.PutUint32(b[8:], m.epoch)
	m.encodePayload(b)
	return b
}

func (m mapMessage) encodePayload(b []byte) {
	copy(b[24:36], m.nonce[:])
	b[36] = m.protocol
	binary.BigEndian.PutUint16(b[40:], m.internalPort)
	binary.BigEndian.PutUint16(b[42:], m.externalAddr.Port())
	external := m.externalAddr.Addr().As16()
	copy(b[44:60], external[:])
}

var errInvalidResponse = errors.New("no answer of PCP")

// decodeResponse decodes an answer to a MAP request. Options behind it are not read.
func decodeResponse(b []byte) (m mapMessage, err error) {
	if len(b) < 24 || len(b) > maxMessageSize || len(b)%4 != 0 || b[0] != pcpVersion || b[1] != opcodeMap|responseBit {
		// A router that knows only NAT-PMP answers with version 0 and "unsupported version".
		return m, errInvalidResponse
	}
	m.result = ResultCode(b[3])
	m.lifetime = time.Duration(binary.BigEndian.Uint32(b[4:])) * time.Second
	m.epoch = binary.BigEndian.Uint32(b[8:])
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
