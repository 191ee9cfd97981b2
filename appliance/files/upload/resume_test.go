package upload

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// restartEnv uploads one video through managers that share a directory and a space.
type restartEnv struct {
	*space.FS
	t              *testing.T
	dir            string
	now            time.Time
	video, created string
}

func newRestartEnv(t *testing.T) *restartEnv {
	video := make([]byte, 2*chunk.MaxSize+500)
	rand.NewChaCha8([32]byte{}).Read(video)
	return &restartEnv{FS: space.New(space.Config{Store: spacetest.New(t)}), t: t, dir: t.TempDir(), now: time.Unix(1e9, 0), video: string(video)}
}

func (e *restartEnv) CreateFile(ctx context.Context, c manifest.Content) (space.WriteResult, error) {
	b, err := io.ReadAll(e.OpenStaged(ctx, c))
	e.created = string(b)
	return space.WriteResult{}, err
}

// restart opens a new manager without closing the previous one, as after a crash. It begins the
// upload and checks the offset.
func (e *restartEnv) restart(wantOffset int64) (*Manager, string) {
	e.t.Helper()
	u := OpenManager(e.dir, "user-", func() time.Time { return e.now })
	e.t.Cleanup(u.Close)
	id, at, err := u.Begin(e.t.Context(), fileOfSize(len(e.video)), e)
	if err != nil || at != wantOffset {
		e.t.Fatalf("Begin = offset %d, %v; want %d", at, err, wantOffset)
	}
	return u, id
}

func countKeptChunks(u *Manager) (n int64) {
	u.VisitChunks(func(chunk.Hash) { n++ })
	return n
}

func TestOpenManager_ResumesAcknowledgedBytes(t *testing.T) {
	e := newRestartEnv(t)
	var at int64
	for i, end := range []int64{5, chunk.MaxSize, 2*chunk.MaxSize + 1, int64(len(e.video))} {
		u, id := e.restart(at)
		if n := countKeptChunks(u); n != at/chunk.MaxSize {
			t.Errorf("%d chunks are kept for %d bytes", n, at)
		}
		at = mustWritePiece(t, u, id, at, e.video[at:end]).Offset
		if i%2 == 0 { // alternate between a shutdown and a crash
			u.Close()
		}
	}
	if e.created != e.video {
		t.Errorf("the file of %d bytes differs from the video", len(e.created))
	}
	e.restart(0)
}

func TestOpenManager_StartsAgainWithoutUsableCheckpoint(t *testing.T) {
	const sent = chunk.MaxSize + 300
	for _, cause := range []string{"canceled", "expired", "corrupt", "chunk lost"} {
		t.Run(cause, func(t *testing.T) {
			e := newRestartEnv(t)
			u, id := e.restart(0)
			mustWritePiece(t, u, id, 0, e.video[:sent])
			switch cause {
			case "canceled":
				u.Abort(testUser, id)
			case "expired":
				e.now = e.now.Add(ResumeTimeout + time.Second)
			case "corrupt":
				b, _ := os.ReadFile(u.checkpoints.path(id))
				b[len(b)-50]++
				os.WriteFile(u.checkpoints.path(id), b, 0o600)
			case "chunk lost":
				u.Close()
				e.FS = space.New(space.Config{Store: spacetest.New(t)})
				u, id = e.restart(sent)
				if st, err := u.WritePiece(t.Context(), testUser, id, sent, strings.NewReader(e.video[sent:])); !errors.Is(err, ErrWrongOffset) || st.Offset != 0 || e.created != "" {
					t.Errorf("WritePiece = %+v, %v; want ErrWrongOffset and no file", st, err)
				}
			}
			u, _ = e.restart(0)
			if files, _ := os.ReadDir(e.dir); len(files) > 0 || countKeptChunks(u) > 0 {
				t.Errorf("%d files and %d chunks remain", len(files), countKeptChunks(u))
			}
		})
	}
}

// fullDiskStore fails to store any chunk.
type fullDiskStore struct{ Store }

func (fullDiskStore) Stage(ctx context.Context, r io.Reader) (manifest.Content, error) {
	return manifest.Build(ctx, r, func(context.Context, []byte) (chunk.Hash, error) { return chunk.Hash{}, space.ErrFull })
}

func TestWritePiece_DoesNotAcknowledgeUnstoredChunk(t *testing.T) {
	u := OpenManager(t.TempDir(), "user-", nil)
	id, _, _ := u.Begin(t.Context(), fileOfSize(2*chunk.MaxSize), fullDiskStore{})
	if _, err := u.WritePiece(t.Context(), testUser, id, 0, strings.NewReader(strings.Repeat("x", chunk.MaxSize))); !errors.Is(err, space.ErrFull) {
		t.Errorf("WritePiece = %v, want ErrFull", err)
	}
}

func TestCheckpointFiles_EvictsOldest(t *testing.T) {
	now := time.Unix(1e9, 0)
	for _, tt := range []struct {
		fileBytes int
		interval  time.Duration
		want      int
	}{{1, time.Second, maxCheckpoints}, {maxCheckpointBytes / 4, time.Second, 4}, {1, ResumeTimeout, 2}} {
		f := OpenManager(t.TempDir(), "user-", func() time.Time { return now }).checkpoints
		for i := range maxCheckpoints + 1 {
			f.saved[strconv.Itoa(i)] = savedCheckpoint{savedAt: now.Add(-time.Duration(i) * tt.interval), fileBytes: tt.fileBytes}
		}
		f.visitChunks(func(chunk.Hash) {})
		if _, hasNewest := f.saved["0"]; len(f.saved) != tt.want || !hasNewest {
			t.Errorf("%+v: %d checkpoints remain; newest among them: %v", tt, len(f.saved), hasNewest)
		}
	}
}

func FuzzDecodeCheckpoint(f *testing.F) {
	f.Add(checkpoint{File: fileOfSize(1 << 30), ChunkHashes: make([]byte, hashSize), Tail: []byte("tail")}.encode())
	f.Add(checkpoint{File: fileOfSize(1), Tail: []byte("too long")}.encode())
	f.Add(checkpoint{ChunkHashes: []byte("half a hash")}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := decodeCheckpoint(b); err == nil && (c.size() > c.File.Size || len(c.ChunkHashes)%hashSize != 0) {
			t.Errorf("accepted %+v", c)
		}
	})
}
