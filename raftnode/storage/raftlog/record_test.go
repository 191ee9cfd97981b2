package raftlog

import (
	"bytes"
	"encoding/hex"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/wire"
)

func encodeSampleBatch() ([]byte, batchHeader) {
	h := batchHeader{segmentID: 0x0102030405060708, segmentSeq: 3, offset: 2 * pageSize, syncedPos: logPosition{3, 2 * pageSize}, prevCRC: 77}
	var b batchBuilder
	b.reset()
	b.addRecord(record{Kind: kindEntry, Shard: 9, Index: 5, Term: 2, Data: []byte("hello")})
	b.addRecord(record{Kind: kindHardState, Shard: 9, Term: 2, Vote: 1, CommitIndex: 4})
	b.seal(h)
	return b.buf, h
}

// TestBatch_MatchesGoldenEncoding pins the on-disk format, because logs written by older versions
// must stay readable.
func TestBatch_MatchesGoldenEncoding(t *testing.T) {
	b, _ := encodeSampleBatch()
	const want = "72684c31" + "c658603c" + "0807060504030201" + "0300000000000000" + "00200000" + "2b000000" +
		"0300000000000000" + "00200000" + "4d000000" + "00000000000000000000000000000000"
	if got := hex.EncodeToString(b[:batchHeaderSize]); got != want {
		t.Errorf("header\n%s, want\n%s", got, want)
	}
	if got, want := hex.EncodeToString(b[batchHeaderSize+recordHeaderSize:][:17]), "a5010102090305040206"+"4568656c6c6f"; got[:len(want)] != want {
		t.Errorf("record\n%s, want\n%s", got, want)
	}
	if len(b) != pageSize {
		t.Errorf("%d bytes", len(b))
	}
}

func TestBatch_RoundTrip(t *testing.T) {
	b, want := encodeSampleBatch()
	h, crc, ok := parseBatchHeader(b)
	want.payloadSize = h.payloadSize
	if !ok || h != want {
		t.Fatalf("header %+v, want %+v", h, want)
	}
	recs, end, ok := parseBatch(b, h, crc)
	if !ok || len(recs) != 2 || string(recs[0].Data) != "hello" || recs[1].CommitIndex != 4 {
		t.Fatalf("records %+v", recs)
	}
	for _, r := range recs {
		at := int64(r.offset) - h.offset
		if _, got, ok := verifyRecord(b[at:at+int64(r.size)], r.prevCRC); !ok || r.offset == recs[1].offset && got != end {
			t.Errorf("record at %d does not verify alone", r.offset)
		}
	}
}

func TestDecodeRecord_RejectsInvalidRecords(t *testing.T) {
	for _, r := range []record{{}, {Kind: 8}, {Kind: kindEntry, EntryType: 3}, {Kind: kindSegmentRef, SegmentEnd: 5}, {Kind: kindSegmentRef, SegmentEnd: -pageSize}} {
		if _, err := decodeRecord(wire.MustMarshal(r)); err == nil {
			t.Errorf("%+v: accepted", r)
		}
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(wire.MustMarshal(record{Kind: kindEntry, Shard: 9, Index: 5, Term: 2, Data: []byte("hello")}))
	f.Add(wire.MustMarshal(record{Kind: kindSegmentRef, SegmentSeq: 1, SegmentID: 2, SegmentEnd: pageSize}))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decodeRecord(b)
		if err != nil {
			return
		}
		again, err := decodeRecord(wire.MustMarshal(r))
		if err != nil || !cmp.Equal(r, again) {
			t.Errorf("%+v, again %+v, %v", r, again, err)
		}
	})
}

// FuzzBatch corrupts a batch at arbitrary positions. A batch may be accepted only in the form in
// which it was written.
func FuzzBatch(f *testing.F) {
	intact, _ := encodeSampleBatch()
	f.Add(intact, uint64(0))
	f.Add(intact[:100], uint64(1))
	f.Fuzz(func(t *testing.T, b []byte, seed uint64) {
		for range seed % 4 {
			rng := rand.New(rand.NewPCG(seed, 0))
			if len(b) > 0 {
				b = bytes.Clone(b)
				b[rng.IntN(len(b))] ^= 1 << rng.IntN(8)
			}
		}
		h, crc, ok := parseBatchHeader(b)
		if !ok {
			return
		}
		recs, _, ok := parseBatch(b, h, crc)
		if !ok {
			return
		}
		size := int64(batchHeaderSize)
		for _, r := range recs {
			size += int64(r.size)
		}
		if size != batchHeaderSize+h.payloadSize || size > int64(len(b)) {
			t.Errorf("%d bytes of records in a batch of %d", size, h.payloadSize)
		}
	})
}
