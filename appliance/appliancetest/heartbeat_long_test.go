//go:build long

package appliancetest_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/ident"
	"redhen/provision/sleep"
)

// TestHeartbeat_PacketLossCausesNoElection checks that 1% packet loss causes no election, either in
// a shard that is being written to or in an idle one.
func TestHeartbeat_PacketLossCausesNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHighLatencyCircle(t, 0.01)
		oak := w.Boxes()[0]
		for i := range 4 { // lets leadership move to the writer first
			oak.MustWrite("ada", fmt.Sprint("first ", i), []byte("hen"))
		}
		time.Sleep(5 * time.Second)
		before := shardTerms(oak)
		for i := range 90 {
			oak.MustWrite("ada", fmt.Sprint("file ", i), []byte("hen"))
			time.Sleep(10 * time.Second)
		}
		if got := shardTerms(oak); !maps.Equal(got, before) {
			t.Errorf("terms %v, were %v", got, before)
		}
	})
}

// TestHeartbeat_BurstsOfLossCauseNoElection checks that writes that wait at the followers cause no
// election while all lines drop every packet for up to 300 ms at a time. QUIC's retransmissions can
// double such a gap.
func TestHeartbeat_BurstsOfLossCauseNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHighLatencyCircle(t, 0)
		ctx, stop := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer stop()
		wg.Go(func() {
			for r := rand.New(rand.NewPCG(1, 1)); sleep.For(ctx, time.Second+time.Duration(r.Int64N(2e9))) == nil; {
				w.Net.SetPacketLossRate(1)
				time.Sleep(time.Duration(r.Int64N(300e6)))
				w.Net.SetPacketLossRate(0.01)
			}
		})
		time.Sleep(time.Minute)
		before := shardTerms(w.Boxes()[0])
		for i := range 150 {
			w.Boxes()[i%3].MustWrite("ada", fmt.Sprint("file ", i), []byte("hen")) // a box that wrote alone would become the leader
		}
		if got := shardTerms(w.Boxes()[0]); !maps.Equal(got, before) {
			t.Errorf("terms %v, were %v", got, before)
		}
	})
}

func shardTerms(b *appliancetest.Box) map[ident.ShardID]uint64 {
	terms := map[ident.ShardID]uint64{}
	for _, sh := range b.NodeStatus().Shards {
		terms[sh.Shard] = sh.Term
	}
	return terms
}
