package space

import (
	"encoding/base64"
	"encoding/binary"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// encodeVersionTag encodes a file version as the unquoted value of an ETag. The value is the
// base64url encoding of the public key of the box that accepted the write, its incarnation (a
// number that the box chooses at each startup) and the write's sequence number. It has 58
// characters or a few more. It is kept short because some WebDAV clients have little room for the
// tags that they send back: litmus and other clients built on the neon library truncate an If
// header with two ETags at 200 bytes.
func encodeVersionTag(id catalog.WriteID) string {
	key := id.Box.PublicKey()
	if key == nil {
		return id.String() // not a real box ID; only tests use such names
	}
	b := binary.BigEndian.AppendUint64(key[:len(key):len(key)], id.Incarnation)
	return base64.RawURLEncoding.EncodeToString(binary.AppendUvarint(b, id.Seq))
}

// parseETag decodes an ETag produced by [Info.ETag].
func parseETag(tag string) (id catalog.WriteID, err error) {
	if len(tag) < 2 || tag[0] != '"' || tag[len(tag)-1] != '"' {
		return id, ErrPrecondition
	}
	tag = tag[1 : len(tag)-1]
	if strings.Contains(tag, ".") {
		return catalog.ParseWriteID(tag)
	}
	const keyAndInc = 32 + 8
	b, err := base64.RawURLEncoding.Strict().DecodeString(tag)
	if err != nil || len(b) <= keyAndInc {
		return id, ErrPrecondition
	}
	seq, n := binary.Uvarint(b[keyAndInc:])
	id = catalog.WriteID{Box: ident.BoxIDFromPublicKey(b[:32]), Incarnation: binary.BigEndian.Uint64(b[32:]), Seq: seq}
	if n != len(b)-keyAndInc || seq == 0 || encodeVersionTag(id) != tag {
		return catalog.WriteID{}, ErrPrecondition
	}
	return id, nil
}
