package rebuild

import (
	"bytes"
	"context"
	"strconv"
	"testing"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// emptyStore is enough for a [format.Writer] that only cuts pieces.
type emptyStore struct{ format.Store }

func (emptyStore) Names(context.Context) (*format.NameSet, error) { return &format.NameSet{}, nil }

// The files are empty, and have the shortest names and IDs, no history and no properties.
func TestMaxFilesPerPiece_HoldsForTheSmallestEntries(t *testing.T) {
	const files = 5 * maxFilesPerPiece
	state := kv.NewLayer(kv.EmptyReader{})
	for seq := uint64(1); seq <= files; seq++ {
		op := catalog.Op{Kind: catalog.Put, Dir: catalog.RootNodeID, Name: strconv.FormatUint(seq, 36), Content: &manifest.Content{}}
		write := catalog.Write{ID: catalog.WriteID{Box: "b", Incarnation: 1, Seq: seq}, DedupFloor: seq, Op: op}
		testkit.Value(catalog.Apply(state, seq, write, nil))
	}
	if n := (catalog.View{Reader: state}).Stats().FileCount; n != files {
		t.Fatalf("the list has %d files, want %d", n, files)
	}

	keys := format.Keys{{Secret: bytes.Repeat([]byte{7}, 32)}}
	writer := testkit.Value(format.NewWriter(t.Context(), emptyStore{}, keys))
	pieces := 0
	for range writer.CutPieces(state.Scan(nil, nil)) {
		pieces++
	}
	t.Logf("a piece describes %d files on average", files/pieces)
	if limit := maxFilesPerPiece / 2; files/pieces > limit { // other keys give other cuts
		t.Errorf("%d files fit into %d pieces, want at most %d in each", files, pieces, limit)
	}
}
