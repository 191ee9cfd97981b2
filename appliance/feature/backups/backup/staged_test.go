//go:build long

package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/testtier/testkit"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// largeSpace is a space with many files, of which only the lists are sent to a partner.
type largeSpace struct {
	*fakeBox
	state   *kv.Layer
	partner *fakePartner
	keys    format.Keys
	lists   spaceLists
}

func newLargeSpace(t *testing.T, files int) *largeSpace {
	s := &largeSpace{fakeBox: newFakeBox(t), state: kv.NewLayer(kv.EmptyReader{}), keys: format.NewKeys(), lists: spaceLists{}}
	s.hugeState = s.state
	s.partner = &fakePartner{objects: map[format.Name][]byte{}}
	for i := range files {
		s.putFile(i, 0)
	}
	t.Cleanup(func() { s.lists.set(annaSpace, nil) })
	return s
}

func contentKey(file int) []byte {
	return binary.BigEndian.AppendUint64([]byte{contentsTable}, uint64(file))
}

func (s *largeSpace) putFile(file, version int) {
	c := manifest.Content{Size: 20_000, Chunks: make([]chunk.Hash, 1)}
	binary.BigEndian.PutUint64(c.Chunks[0][:], uint64(file<<16|version))
	s.state.Put(contentKey(file), wire.MustMarshal(c))
}

func (s *largeSpace) sendList() error {
	w := testkit.Value(format.NewWriter(s.t.Context(), s.partner, s.keys))
	return (&pass{Config: &s.cfg, writer: w, lists: s.lists}).copyList(s.t.Context(), annaSpace, nil)
}

func (s *largeSpace) spooledContents() (all []manifest.Content) {
	testkit.Must(s.t, s.lists[annaSpace].contents.each(func(c spooledContent) error {
		all = append(all, c.Content)
		return nil
	}))
	return all
}

// bytesWritten returns how many bytes the process has passed to write calls.
func bytesWritten(t *testing.T) int {
	text, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Skip(err)
	}
	return testkit.Value(strconv.Atoi(strings.Fields(string(text))[3]))
}

func TestCopyList_WritesLittleAfterOneChange(t *testing.T) {
	s := newLargeSpace(t, 100_000)
	testkit.Must(t, s.sendList())
	s.putFile(50_000, 1)
	before := bytesWritten(t)
	testkit.Must(t, s.sendList())
	if written := bytesWritten(t) - before; written > 1e6 {
		t.Errorf("the box has written %d bytes", written)
	}
}

func TestCopyList_EqualsStateAfterRandomChanges(t *testing.T) {
	const files = 8000
	s, random := newLargeSpace(t, files), rand.New(rand.NewPCG(1, 2))
	var want []manifest.Content
	for step := range 40 {
		for range 1 + random.IntN(3) {
			s.putFile(random.IntN(files), step)
			s.state.Delete(contentKey(random.IntN(files)))
		}
		s.partner.err = nil
		if step%5 == 4 { // the previous list must survive
			s.partner.err = errors.New("the partner has vanished")
		} else {
			want = slices.Collect(catalog.View{Reader: s.state}.RetainedContents())
		}
		if err := s.sendList(); !errors.Is(err, s.partner.err) {
			t.Fatalf("step %d: %v", step, err)
		}
		if !reflect.DeepEqual(s.spooledContents(), want) {
			t.Fatalf("step %d: the spool differs from the state", step)
		}
	}

	s.partner.err = nil
	testkit.Must(t, s.sendList())
	whole, _, err := testkit.Value(format.NewWriter(t.Context(), s.partner, s.keys)).PutState(s.state.Scan(nil, nil))
	if err != nil || !slices.Equal(whole, s.lists[annaSpace].state) {
		t.Errorf("the stream differs from one that is sent in one go: %v", err)
	}
	needed := int64(files * (spoolHeaderSize + len(chunk.Hash{})))
	if size := testkit.Value(s.lists[annaSpace].contents.spool.file.Stat()).Size(); size > 5*needed {
		t.Errorf("the spool has grown to %d bytes for %d", size, needed)
	}
}

// viewWatchingPartner fails a test if it gets an object while a state is open.
type viewWatchingPartner struct {
	*fakePartner
	box *fakeBox
}

func (p viewWatchingPartner) Put(ctx context.Context, name format.Name, data []byte) error {
	if p.box.openViews.Load() > 0 {
		p.box.t.Error("a slow target would keep a replica's transaction open")
	}
	return p.fakePartner.Put(ctx, name, data)
}

func TestSave_SendsNothingWhileStateIsOpen(t *testing.T) {
	s := newLargeSpace(t, 2000)
	s.state.Put([]byte{0xff}, make([]byte, chunk.MaxSize+1)) // a piece of two chunks
	w := testkit.Value(format.NewWriter(t.Context(), viewWatchingPartner{s.partner, s.fakeBox}, s.keys))
	_, index, err := (&pass{Config: &s.cfg, writer: w, lists: s.lists}).save(t.Context())
	testkit.Must(t, err)
	saved := kv.NewLayer(kv.EmptyReader{})
	testkit.Must(t, format.NewReader(s.partner, s.keys).Records(t.Context(), index.Spaces[annaSpace], func(key, value []byte) error {
		saved.Put(key, value)
		return nil
	}))
	if kv.HashState(saved) != kv.HashState(s.state) {
		t.Error("the backup differs from the state")
	}
}
