package krpc

import (
	"encoding/hex"
	"net/netip"
	"reflect"
	"strings"
	"testing"
)

func unhex(s string) []byte {
	b, _ := hex.DecodeString(s)
	return b
}

// The values are test vector 1 of BEP 44.
func TestItem_MatchesBEP44(t *testing.T) {
	key := unhex("77ff84905a91936367c01360803104f92432fcd904a43511876df5cdf3e7e548")
	item := Item{Seq: 1, Value: []byte("Hello World!"), Signature: unhex("305ac8aeb6c9c151fa120f120ea2cfb923564e11552d06a5d856091e5e853cff" +
		"1260d3f39e4999684aa92eb73ffd136e6f4f3ecbfda0ce53a1608ecd7ae21f01")}
	if got := ItemID(key); got != ID(unhex("4a533d47ec9c7d95b1ad75f576cffc641853b750")) {
		t.Errorf("ItemID = %x", got)
	}
	if !item.IsSignedBy(key) || item.IsSignedBy(key[1:]) {
		t.Error("the signature must be valid for exactly the right key")
	}
	if item.Seq++; item.IsSignedBy(key) {
		t.Error("the signature does not cover the sequence number")
	}
}

// The values are test vectors of BEP 42.
func TestBoundTo_MatchesBEP42(t *testing.T) {
	for ip, text := range map[string]string{
		"124.31.75.21": "5fbfbff10c5d6a4ec8a88e4c6ab4c28b95eee401",
		"21.75.31.124": "5a3ce9c14e7a08645677bbd1cfe7d8f956d53256",
		"65.23.51.170": "a5d43220bc8f112a3d426c84764f8c2a1150e616",
	} {
		id, addr := ID(unhex(text)), netip.MustParseAddr(ip)
		if id.BoundTo(addr) != id || id.BoundTo(addr.Next()) == id {
			t.Errorf("%x must be bound to %v only", id, ip)
		}
	}
}

// response returns a response with further fields in its body.
func response(fields string) string {
	return "d1:rd2:id20:" + strings.Repeat("x", 20) + fields + "e1:t2:aa1:y1:re"
}

var malformedPackets = []string{
	"", "de", "le", "d1:y1:re", "d1:rd2:id1:xe1:y1:re", response("") + "e", response("1:x"), response("i1ei1e"),
	response("1:x-1:"), response("1:x9223372036854775807:"), response("1:xi9223372036854775808e"), response("1:xie"),
	response("1:xi1e1:xi2e"), response("1:x" + strings.Repeat("l", 20) + strings.Repeat("e", 20)),
	response("1:x1500:" + strings.Repeat("x", 1500)),
}

func TestParse_RejectsMalformedPackets(t *testing.T) {
	if Parse([]byte(response("1:xli1ee"))) == nil {
		t.Fatal("an unknown field was rejected")
	}
	for _, packet := range malformedPackets {
		if m := Parse([]byte(packet)); m != nil {
			t.Errorf("Parse(%q) = %+v", packet, m)
		}
	}
}

func TestParse_LimitsFields(t *testing.T) {
	m := Parse([]byte(response("5:nodes521:" + strings.Repeat("n", 521) + "5:token65:" + strings.Repeat("t", 65) + "3:seqi1e1:vle")))
	if len(m.Nodes) != maxNodes || m.Token != "" || m.Item != nil {
		t.Errorf("got %+v", m)
	}
}

func FuzzParse(f *testing.F) {
	addr := netip.MustParseAddrPort("8.8.4.4:6881")
	item := &Item{Key: make([]byte, 32), Seq: 1, Value: []byte("value"), Signature: make([]byte, 64)}
	f.Add((&Message{Type: TypeResponse, ObservedAddr: addr, Nodes: []Node{{Addr: addr}}, Token: "t", Item: item}).Encode())
	f.Add((&Message{Type: TypeQuery, Method: MethodGet, IsReadOnly: true, Target: ID{1}}).Encode())
	f.Add((&Message{Type: TypeError, ErrorCode: 204}).Encode())
	for _, packet := range malformedPackets {
		f.Add([]byte(packet))
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		m := Parse(packet)
		if m == nil {
			return
		}
		if m.Method != MethodGet && m.Method != MethodFindNode {
			m.Target = ID{}
		}
		if encoded := m.Encode(); len(encoded) <= maxPacketSize && !reflect.DeepEqual(Parse(encoded), m) {
			t.Errorf("%+v became %+v", m, Parse(encoded))
		}
	})
}
