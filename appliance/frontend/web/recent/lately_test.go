package recent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
)

func newSpace(t *testing.T) *space.FS {
	return space.New(space.Config{Store: spacetest.New(t), Account: "ada"})
}

// put writes files, each a second newer than the one before.
func put(t *testing.T, fs *space.FS, paths ...string) {
	t.Helper()
	c, err := fs.Keep(t.Context(), strings.NewReader("x"))
	for i := 0; err == nil && i < len(paths); i++ {
		dir, _ := space.Split(paths[i])
		if _, err = fs.ArriveFolder(t.Context(), dir); err == nil {
			_, err = fs.Arrive(t.Context(), paths[i], c, time.Unix(1e9+int64(i), 0))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

func names(t *testing.T, fs *space.FS) (list []string) {
	t.Helper()
	files, err := NewFiles(time.Now).Of(t.Context(), fs, LookAtFiles)
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range files.Newest {
		list = append(list, i.Name)
	}
	return list
}

func TestFiveFilesThatPeopleLookFor(t *testing.T) {
	fs := newSpace(t)
	put(t, fs, "/old.txt", "/a.txt", "/Work/b.pdf", "/c", "/Work/Contacts/d.vcf.txt", "/e.svg",
		"/hen.jpg", "/hen.MOV", "/.hidden.txt", "/.git/HEAD", "/Work/~$b.docx", "/Calendars/own/1.ics", "/Contacts/own/name")
	if got, want := names(t, fs), []string{"e.svg", "d.vcf.txt", "c", "b.pdf", "a.txt"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPhotosHideNoLetter(t *testing.T) {
	fs, paths := newSpace(t), []string{"/letter.pdf"}
	for i := range oneReading {
		paths = append(paths, fmt.Sprintf("/%d/%d.jpg", i/50, i))
	}
	put(t, fs, append(paths, "/list.txt")...)
	if got, want := names(t, fs), []string{"list.txt", "letter.pdf"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNobodyWaitsForASlowReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var readings atomic.Int32
		var away atomic.Bool
		r, look := New[int32](time.Now, time.Minute, 20), func(context.Context, *space.FS) (int32, error) {
			time.Sleep(time.Second)
			if away.Load() {
				return 0, space.ErrUnreachable
			}
			return readings.Add(1), nil
		}
		fs := newSpace(t)
		after := func(d time.Duration, why string, want int32, wantErr error) {
			t.Helper()
			time.Sleep(d)
			ctx, end := context.WithTimeout(t.Context(), time.Millisecond)
			defer end()
			if got, err := r.Of(ctx, fs, look); got != want || !errors.Is(err, wantErr) {
				t.Fatalf("%s: got %d, %v; want %d, %v", why, got, err, want, wantErr)
			}
		}
		after(0, "at first", 0, context.DeadlineExceeded)
		after(0, "while it reads", 0, context.DeadlineExceeded)
		after(2*time.Second, "it went on without the request", 1, nil)
		put(t, fs, "/a.txt")
		after(0, "changed", 1, nil)
		after(2*time.Second, "it rests", 1, nil)
		after(20*time.Second, "the one before, while it reads", 1, nil)
		after(2*time.Second, "it has rested", 2, nil)
		after(30*time.Second, "nothing changed", 2, nil)
		after(30*time.Second, "nothing was read for nothing", 2, nil)
		after(2*time.Second, "a change may not be heard of", 3, nil)
		away.Store(true)
		after(time.Minute, "out of reach", 3, nil)
		after(2*time.Second, "what was known stays", 3, nil)
		r.Forget("ada")
		after(0, "forgotten", 0, context.DeadlineExceeded)
		after(2*time.Second, "the reason", 0, space.ErrUnreachable)
		away.Store(false)
		after(retryAfter, "it tries again", 0, space.ErrUnreachable)
		after(2*time.Second, "back", 4, nil)
	})
}
