package chunked_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/apps/nextcloud/chunked"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/files/upload"
	"redhen/raftnode/storage/manifest"
)

type testEnv struct {
	*testing.T
	registry *chunked.Registry
	fs       *space.FS
}

func newTestEnv(t *testing.T) testEnv {
	uploads := upload.NewManager(nil)
	t.Cleanup(uploads.Close)
	return testEnv{t, chunked.New(uploads), space.New(space.Config{Store: spacetest.New(t), Account: "a1"})}
}

func (e testEnv) beginUpload(id string) *chunked.Upload {
	if err := e.registry.Begin(e.Context(), e.fs, id, nil); err != nil {
		e.Fatal(err)
	}
	f, err := e.registry.Find("a1", id)
	if err != nil {
		e.Fatal(err)
	}
	return f
}

// putPart sends a part. If text ends in "…", the connection breaks at that point.
func (e testEnv) putPart(f *chunked.Upload, name, text string) error {
	text, broken := strings.CutSuffix(text, "…")
	body := io.Reader(strings.NewReader(text))
	if broken {
		body = io.MultiReader(body, iotest.ErrReader(errors.New("no line")))
	}
	return f.Put(e.Context(), name, chunked.PartBody{Reader: body})
}

func (e testEnv) finishAndRead(f *chunked.Upload, size int64) (text string, _ error) {
	h := http.Header{}
	if size >= 0 {
		h.Set("OC-Total-Length", strconv.FormatInt(size, 10))
	}
	err := f.Finish(e.Context(), e.fs, h, func(c manifest.Content) error {
		b, err := io.ReadAll(e.fs.OpenStaged(e.Context(), c))
		text = string(b)
		return err
	})
	return text, err
}

func TestUpload_EnforcesPartOrder(t *testing.T) {
	for sent, want := range map[string]string{
		"0:ab 1:cd 2:e":                      "abcde",
		"1:ab 2:cd":                          "abcd",
		"0:abc 3:def 6:g":                    "abcdefg", // numbered by offset
		"000-002:abc 003-004:de":             "abcde",
		"1:ab 2:cd 2:cd 1:ab 3:e":            "abcde", // responses were lost
		"1:ab 2:cde… 2:c… 2:cdef":            "abcdef",
		"1:ab 2:cdefg… 2:cd 3:ef 4:gh":       "abcdefgh",
		"2:ab":                               "", // the box has lost the first part
		"1:ab 4:cd":                          "",
		"1:ab 1:xy":                          "",
		"1:ab 2:cd… 2:xyz":                   "",
		"1:ab 2:cdef… 2:xy 3:efg":            "",
		"first:ab":                           "",
		"1:ab 99999999999999999999999999:cd": "",
	} {
		w := newTestEnv(t)
		f := w.beginUpload("film")
		var err error
		for part := range strings.FieldsSeq(sent) {
			name, text, _ := strings.Cut(part, ":")
			err = w.putPart(f, name, text)
		}
		if _, findErr := w.registry.Find("a1", "film"); want == "" {
			if !errors.Is(err, space.ErrUploadPartsMismatch) || !errors.Is(findErr, space.ErrNotFound) {
				t.Errorf("%s: %v, then %v; want it refused and forgotten", sent, err, findErr)
			}
		} else if got, err := w.finishAndRead(f, -1); got != want || err != nil {
			t.Errorf("%s: %q, %v; want %q", sent, got, err, want)
		}
	}
}

func TestUpload_SurvivesRandomDisconnects(t *testing.T) {
	w := newTestEnv(t)
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var digits []byte
		for len(digits) < 50_000 {
			digits = strconv.AppendInt(digits, random.Int64(), 10)
		}
		text := string(digits)
		f := w.beginUpload("film")
		for at := 0; at < len(text); {
			part := text[at:min(len(text), at+1+random.IntN(9000))]
			if random.IntN(2) == 0 {
				part = part[:random.IntN(len(part))] + "…"
			}
			if w.putPart(f, strconv.Itoa(len(f.Parts())+1), part) == nil {
				at += len(part)
			}
			if random.IntN(5) == 0 && at < len(text) { // a premature Finish that fails flushes the received bytes; the upload must continue
				_ = f.Finish(t.Context(), w.fs, nil, func(manifest.Content) error { return space.ErrLocked })
			}
		}
		if got, err := w.finishAndRead(f, int64(len(text))); got != text || err != nil {
			t.Fatalf("seed %d: %d of %d bytes, %v", seed, len(got), len(text), err)
		}
	}
}

// A phone that has changed networks sends a part again while the box is still waiting for the rest
// of the first attempt.
func TestUpload_NewPartInterruptsStalledPart(t *testing.T) {
	w := newTestEnv(t)
	f := w.beginUpload("film")
	reader, phone := io.Pipe()
	hung := make(chan error)
	go func() {
		hung <- f.Put(t.Context(), "1", chunked.PartBody{Reader: reader, InterruptRead: func() { phone.CloseWithError(errors.New("broken")) }})
	}()
	io.WriteString(phone, "ab")
	if err := w.putPart(f, "1", "abcd"); err != nil || !errors.Is(<-hung, space.ErrUploadTruncated) {
		t.Fatal(err)
	}
	if got, err := w.finishAndRead(f, 4); got != "abcd" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}

func TestRegistry_UploadsArePerOwnerAndLimited(t *testing.T) {
	w := newTestEnv(t)
	for i := range 65 {
		w.beginUpload(strconv.Itoa(i))
	}
	_, first := w.registry.Find("a1", "0")
	_, second := w.registry.Find("a1", "1")
	_, others := w.registry.Find("a2", "1")
	if !errors.Is(first, space.ErrNotFound) || second != nil || !errors.Is(others, space.ErrNotFound) {
		t.Errorf("the first: %v; the second: %v; for somebody else: %v", first, second, others)
	}
}

// slowStore takes a minute to store the end of an upload, like a box with a slow uplink.
type slowStore struct{ *spacetest.Store }

func (s slowStore) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	defer time.Sleep(time.Minute)
	return s.Store.Upload(ctx, r)
}

// The file ends with a full-sized part, and the client declares neither its length nor its checksum.
func TestUpload_SlowBoxDoesNotMakeClientLookLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, part := newTestEnv(t), strings.Repeat("a", 1024)
		w.fs = space.New(space.Config{Store: slowStore{spacetest.New(t)}, Account: "a1"})
		f := w.beginUpload("id")
		if err := errors.Join(w.putPart(f, "1", part), w.putPart(f, "2", part)); err != nil {
			t.Fatal(err)
		}
		if err := f.Finish(t.Context(), w.fs, nil, func(manifest.Content) error { return space.ErrLocked }); err != space.ErrLocked {
			t.Errorf("the first attempt: %v", err)
		}
		if got, err := w.finishAndRead(f, -1); got != part+part || err != nil {
			t.Errorf("the second attempt stored %d bytes: %v", len(got), err)
		}
	})
}
