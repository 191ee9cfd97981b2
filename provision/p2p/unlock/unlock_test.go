package unlock

import (
	"bytes"
	"encoding/hex"
	"net"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/wire"
)

// Boxes store hashes of router tags. If a release changed the tag, they would stay locked after the
// update. The expected value was computed with Python's hmac module.
func TestRouterTag_IsStable(t *testing.T) {
	key, _ := ident.KeyFromSeed(bytes.Repeat([]byte{1}, 32))
	const want = "5e8d2ce451d74cf16fc9af1e43b5983073a60fd91278487cf7f89e720d1e6b76"
	if got := hex.EncodeToString(RouterTag(key, net.HardwareAddr{2, 0, 0, 0, 0, 1})); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if tag := RouterTag(key, nil); tag != nil {
		t.Errorf("the tag without a router is %x", tag)
	}
}

func FuzzReadRequest(f *testing.F) {
	f.Add(wire.MustMarshal(Request{RouterTag: make([]byte, 32)}))
	f.Add(wire.MustMarshal(Request{RouterTag: []byte{1}}))
	f.Add(wire.MustMarshal(map[string]any{"Box": "other", "IsLocked": true}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var frame bytes.Buffer
		wire.WriteFrame(&frame, raw)
		q, err := readRequest(&frame)
		if err == nil && (q.Box != "" || q.IsLocked || q.IsBoxConnected || len(q.RouterTag) != 0 && len(q.RouterTag) != 32) {
			t.Errorf("accepted %+v", q)
		}
	})
}
