package thumbsync

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
)

func TestCallsEndInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mesh := transport.NewMesh(1)
		defer mesh.Close()
		me, call := mesh.Join("me"), Call{Want: Keep, Space: 7, Keys: []thumbstore.Key{1, 2}, Path: "/ä.jpg", JPEG: []byte("\xff\xd8x")}
		Serve(mesh.Join("friend"), func(_ context.Context, c Call, send func(Item) error) {
			if diff := cmp.Diff(call, c); diff != "" {
				t.Error(diff)
			}
			send(Item{Key: 2, Entry: thumbstore.Entry{Width: 3}, JPEG: c.JPEG})
		})
		mesh.Join("old")
		mesh.Join("mute").Handle(service, func(ctx context.Context, _ ident.BoxID, _ transport.Stream) { <-ctx.Done() })
		Serve(mesh.Join("endless"), func(_ context.Context, _ Call, send func(Item) error) {
			for send(Item{}) == nil {
			}
		})
		for box, want := range map[ident.BoxID]int{"friend": 1, "old": 0, "away": 0, "mute": 0, "endless": 3} {
			var got []Item
			begun := time.Now()
			err := Ask(t.Context(), me, box, call, func(i Item) { got = append(got, i) })
			if len(got) != want || (err == nil) != (box == "friend") || time.Since(begun) > patience {
				t.Errorf("%s: %d items after %v: %v", box, len(got), time.Since(begun), err)
			} else if err == nil && (got[0].Key != 2 || got[0].Entry.Width != 3 || !bytes.Equal(got[0].JPEG, call.JPEG)) {
				t.Errorf("got %+v", got)
			}
		}
	})
}

func FuzzRead(f *testing.F) {
	f.Add(Call{Want: Make, Keys: []thumbstore.Key{1}, Path: "/a", JPEG: []byte("\xff\xd8")}.append(nil))
	f.Add(appendJPEG(thumbstore.Append(nil, 1, thumbstore.Entry{}), []byte("\xff\xd8")))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := readCall(bytes.NewReader(b)); err == nil && !bytes.HasPrefix(b, c.append(nil)) {
			t.Errorf("%+v is not what was read", c)
		}
		if item, err := readItem(bytes.NewReader(b)); err == nil && item.JPEG != nil && !bytes.HasPrefix(item.JPEG, []byte("\xff\xd8")) {
			t.Errorf("%q is no JPEG", item.JPEG)
		}
	})
}
