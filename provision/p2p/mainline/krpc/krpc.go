// Package krpc encodes and parses the UDP messages of the BitTorrent Mainline DHT (BEP 5), with the
// fields for address reports (BEP 42), read-only nodes (BEP 43) and mutable items (BEP 44).
package krpc

import (
	"crypto/ed25519"
	"crypto/sha1"
	"encoding/binary"
	"hash/crc32"
	"net/netip"
)

const (
	// MaxValueSize is the size of the largest value whose bencoding fits BEP 44's 1,000 bytes.
	MaxValueSize = 996

	maxPacketSize   = 1500
	maxTokenSize    = 64 // a put repeats the token, so a node must not be able to inflate it
	maxNodes        = 16 // BEP 5 asks for 8 nodes in a response, and bootstrap hosts send 16
	compactAddrSize = 6
	compactNodeSize = len(ID{}) + compactAddrSize
)

// The types of messages.
const (
	TypeQuery    = "q"
	TypeResponse = "r"
	TypeError    = "e"
)

// The methods of queries.
const (
	MethodPing     = "ping"
	MethodFindNode = "find_node"
	MethodGet      = "get"
	MethodPut      = "put"
)

// ID identifies a node or an item. The distance between two IDs is their exclusive or.
type ID [20]byte

// ItemID returns the ID under which the item of a key is stored.
func ItemID(key ed25519.PublicKey) ID { return sha1.Sum(key) }

// CompareDistance returns a negative number if a is closer to id than b, a positive number if b is
// closer, and zero if they are equal.
func (id ID) CompareDistance(a, b ID) int {
	for i := range id {
		if a[i] != b[i] {
			return int(a[i]^id[i]) - int(b[i]^id[i])
		}
	}
	return 0
}

// BoundTo returns id with the first 21 bits that BEP 42 prescribes for a node at an IPv4 address.
// A node that follows this rule cannot choose to be close to an item.
func (id ID) BoundTo(ip netip.Addr) ID {
	b := ip.As4()
	binary.BigEndian.PutUint32(b[:], binary.BigEndian.Uint32(b[:])&0x030f3fff|uint32(id[19])<<29)
	sum := crc32.Checksum(b[:], crc32.MakeTable(crc32.Castagnoli))
	id[0], id[1], id[2] = byte(sum>>24), byte(sum>>16), byte(sum>>8)&0xf8|id[2]&7
	return id
}

// Node is the contact information of a DHT node.
type Node struct {
	ID   ID
	Addr netip.AddrPort // IPv4
}

// Item is a mutable item without a salt whose value is a string.
type Item struct {
	Key       ed25519.PublicKey
	Seq       int64
	Value     []byte
	Signature []byte
}

// NewItem returns a signed item.
func NewItem(key ed25519.PrivateKey, seq int64, value []byte) *Item {
	item := &Item{Key: key.Public().(ed25519.PublicKey), Seq: seq, Value: value}
	item.Signature = ed25519.Sign(key, item.signedBytes())
	return item
}

// IsSignedBy reports whether the item has a valid signature of key.
func (i *Item) IsSignedBy(key ed25519.PublicKey) bool {
	return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, i.signedBytes(), i.Signature)
}

func (i *Item) signedBytes() []byte {
	b := encode(nil, dict{"seq": i.Seq, "v": string(i.Value)})
	return b[1 : len(b)-1]
}

// Message is a query, a response or an error. Fields that a message lacks are zero.
type Message struct {
	Type         string
	Transaction  string
	Method       string         // of a query
	IsReadOnly   bool           // the sender of the query answers no queries
	ObservedAddr netip.AddrPort // the IPv4 address from which the query was received
	ErrorCode    int64

	Sender ID
	Target ID
	Nodes  []Node
	Token  string // permits a put
	Item   *Item  // not verified
}

// Encode returns the message as a packet.
func (m *Message) Encode() []byte {
	top := dict{"t": m.Transaction, "y": m.Type}
	top.setText("ip", string(appendAddr(nil, m.ObservedAddr)))
	switch m.Type {
	case TypeQuery:
		top["q"], top["a"] = m.Method, m.body()
	case TypeResponse:
		top["r"] = m.body()
	case TypeError:
		top["e"] = []any{m.ErrorCode, "error"}
	}
	if m.IsReadOnly {
		top["ro"] = int64(1)
	}
	return encode(nil, top)
}

func (m *Message) body() dict {
	body := dict{"id": string(m.Sender[:])}
	if m.Method == MethodFindNode || m.Method == MethodGet {
		body["target"] = string(m.Target[:])
	}
	var nodes []byte
	for _, n := range m.Nodes {
		nodes = appendAddr(append(nodes, n.ID[:]...), n.Addr)
	}
	body.setText("nodes", string(nodes))
	body.setText("token", m.Token)
	if i := m.Item; i != nil {
		body["k"], body["seq"], body["v"], body["sig"] = string(i.Key), i.Seq, string(i.Value), string(i.Signature)
	}
	return body
}

// Parse parses an untrusted packet, to which the result keeps no reference. It returns nil if the
// packet is not a message, and leaves out optional fields that are malformed or too large.
func Parse(packet []byte) *Message {
	if len(packet) < 2 || len(packet) > maxPacketSize || packet[0] != 'd' || packet[len(packet)-1] != 'e' {
		return nil
	}
	value, rest := decode(packet, 0)
	top, ok := value.(dict)
	if !ok || len(rest) > 0 {
		return nil
	}
	m := &Message{Type: top.text("y"), Transaction: top.text("t"), ObservedAddr: parseAddr(top.text("ip"))}
	switch m.Type {
	case TypeQuery:
		m.Method, m.IsReadOnly = top.text("q"), top["ro"] == int64(1)
		ok = m.parseBody(top["a"])
	case TypeResponse:
		ok = m.parseBody(top["r"])
	case TypeError:
		if list, _ := top["e"].([]any); len(list) > 0 {
			m.ErrorCode, _ = list[0].(int64)
		}
	default:
		ok = false
	}
	if !ok {
		return nil
	}
	return m
}

func (m *Message) parseBody(value any) bool {
	body, _ := value.(dict)
	if len(body.text("id")) != len(ID{}) {
		return false
	}
	copy(m.Sender[:], body.text("id"))
	copy(m.Target[:], body.text("target"))
	if token := body.text("token"); len(token) <= maxTokenSize {
		m.Token = token
	}
	for s := body.text("nodes"); len(s) >= compactNodeSize && len(m.Nodes) < maxNodes; s = s[compactNodeSize:] {
		m.Nodes = append(m.Nodes, Node{ID([]byte(s[:len(ID{})])), parseAddr(s[len(ID{}):compactNodeSize])})
	}
	seq, hasSeq := body["seq"].(int64)
	if v, ok := body["v"].(string); ok && hasSeq && len(v) <= MaxValueSize {
		m.Item = &Item{Key: []byte(body.text("k")), Seq: seq, Value: []byte(v), Signature: []byte(body.text("sig"))}
	}
	return true
}

func parseAddr(s string) netip.AddrPort {
	if len(s) != compactAddrSize {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte([]byte(s))), binary.BigEndian.Uint16([]byte(s[4:])))
}

func appendAddr(b []byte, a netip.AddrPort) []byte {
	if !a.Addr().Is4() {
		return b
	}
	return binary.BigEndian.AppendUint16(append(b, a.Addr().AsSlice()...), a.Port())
}
