package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/iotest"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// chain is three houses whose lines carry chainRate; mill is nearer to oak than hill is.
type chain struct {
	*testing.T
	ctx             context.Context
	c               *raftnodetest.Circle
	space           ident.ShardID
	oak, mill, hill *raftnodetest.Box
}

const chainRate = 4 * chunk.Size

func inChain(t *testing.T, fn func(w chain)) {
	inCircle(t, []string{"oak", "mill", "hill"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		w := chain{t, ctx, c, newSpace(t, ctx, c, 3), c.Box("oak"), c.Box("mill"), c.Box("hill")}
		if err := c.Rise(ctx, 2); err != nil {
			t.Fatal(err)
		}
		c.Mesh.SetLinks(transport.Link{Latency: 10 * time.Millisecond})
		c.Mesh.SetLink(w.oak.Key.BoxID(), w.hill.Key.BoxID(), transport.Link{Latency: 30 * time.Millisecond})
		for _, b := range c.All() {
			c.Mesh.SetUpload(b.Key.BoxID(), chainRate)
		}
		time.Sleep(10 * time.Second) // beats tell how far everybody is
		fn(w)
	})
}

// sent returns how many chunks' worth a box has sent.
func (w chain) sent(from *raftnodetest.Box) (chunks float64) {
	for _, to := range w.c.All() {
		chunks += float64(w.c.Mesh.Traffic(from.Key.BoxID(), to.Key.BoxID()).StreamBytes) / chunk.Size
	}
	return chunks
}

func has(b *raftnodetest.Box) int {
	n, _ := b.Chunks.Usage()
	return n
}

func TestTheThirdCopyIsMadeWhileTheSecondIs(t *testing.T) {
	inChain(t, func(w chain) {
		before := w.sent(w.oak)
		if kept := mustPut(w.T, w.ctx, w.oak, w.space, "film", noise(1, 8*chunk.Size)); kept < 2 {
			w.Fatalf("kept in %d houses", kept)
		}
		if n := has(w.hill); n < 4 {
			w.Errorf("at the answer the third house has %d chunks of 8", n)
		}
		until(w.T, w.ctx, "hill has it", func() bool { return has(w.hill) == 8 })
		// No chunk is sent twice. Once the name is committed, hill may fetch the last one from oak.
		if oak, mill := w.sent(w.oak)-before, w.sent(w.mill); oak > 9.1 || oak+mill > 16.5 {
			w.Errorf("of 8 chunks oak sent %.1f, mill %.1f", oak, mill)
		}
	})
}

func TestAWriteGetsPastASecondHouseThatFails(t *testing.T) {
	for name, tt := range map[string]struct {
		after  int // chunks
		harm   func(chain)
		within time.Duration
	}{
		"silent": {2, func(w chain) { w.c.Mesh.SetNotice(time.Hour); w.mill.Crash() }, 8 * time.Second},
		"slow": {9, func(w chain) {
			w.c.Mesh.SetLink(w.oak.Key.BoxID(), w.mill.Key.BoxID(), transport.Link{Latency: 5 * time.Second}) // a stream carries a chunk in that time
		}, 14 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inChain(t, func(w chain) {
				size, harmed := tt.after+6, make(chan time.Time, 1)
				go func() {
					for has(w.mill) < tt.after && w.ctx.Err() == nil {
						time.Sleep(50 * time.Millisecond)
					}
					tt.harm(w)
					harmed <- time.Now()
				}()
				mustPut(w.T, w.ctx, w.oak, w.space, "film", noise(1, size*chunk.Size))
				until(w.T, w.ctx, "it is committed", func() bool { _, err := w.hill.Stat(w.ctx, w.space, "film"); return err == nil })
				if took := time.Since(<-harmed); took > tt.within || has(w.hill) != size {
					w.Errorf("committed after %v, with %d chunks of %d at hill", took, has(w.hill), size)
				}
			})
		})
	}
}

// What a third house fetches before the name has come stays within its room, and is promised to nobody.
func TestBytesAheadOfTheirNameKeepToTheRoom(t *testing.T) {
	inChain(t, func(w chain) {
		w.hill.SetRoom(2*chunk.Size + 1000)
		data, broke := noise(1, 4*chunk.Size), errors.New("the laptop was shut")
		body := io.MultiReader(bytes.NewReader(data), midway(func() { time.Sleep(2 * time.Second) }), iotest.ErrReader(broke))
		if _, err := w.oak.Node.Space(w.space).Upload(w.ctx, body); !errors.Is(err, broke) {
			w.Fatal(err)
		}
		if has(w.mill) != 4 || has(w.hill) != 2 {
			w.Errorf("mill has %d chunks and hill %d, want 4 and 2", has(w.mill), has(w.hill))
		}
		needed, err := w.hill.Node.Needed(w.ctx)
		for h := range w.hill.Chunks.All() {
			if err != nil || needed[h] || w.hill.Chunks.Leased(h) {
				w.Errorf("chunk %v is no garbage at hill: %v", h, err)
			}
		}
	})
}
