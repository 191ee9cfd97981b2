//go:build bench

package bench

import (
	"errors"
	"sync"
	"testing"
	"time"
)

// TestWriters_TwoHousesAtOnce measures the latency of small writes while the leader's house and
// another house write to one space. The baseline is etcd under the same load.
func TestWriters_TwoHousesAtOnce(t *testing.T) {
	requireTools(t, "etcd")
	c := newThreeHouseCircle(t)
	mia := c.addUserLedBy(t, c.boxes[0], "mia")
	atLeader, atFollower := mia.clientFor(c.boxes[0]), mia.clientFor(c.boxes[1])
	got := concurrentMedians(t,
		func() error { return atLeader.putDurable("note", randomData(100)) },
		func() error { return atFollower.putDurable("other note", randomData(100)) })
	e := newEtcdCluster(t)
	leader, follower := e.leaderAndFollower(t)
	baseline := concurrentMedians(t,
		func() error { return e.putKey(t.Context(), leader) },
		func() error { return e.putKey(t.Context(), follower) })
	printMeasurement("writers_leader", milliseconds(got[0]), "ms", milliseconds(baseline[0]))
	printMeasurement("writers_follower", milliseconds(got[1]), "ms", milliseconds(baseline[1]))
}

// concurrentMedians repeats all writes concurrently for five seconds, and returns the median
// duration of each.
func concurrentMedians(t *testing.T, writes ...func() error) []time.Duration {
	medians, errs := make([]time.Duration, len(writes)), make([]error, len(writes))
	var wg sync.WaitGroup
	for i, write := range writes {
		wg.Go(func() {
			var durations []time.Duration
			for began := time.Now(); errs[i] == nil && time.Since(began) < 5*time.Second; {
				durations = append(durations, timeCall(func() { errs[i] = write() }))
			}
			medians[i] = median(durations)
		})
	}
	wg.Wait()
	must(t, errors.Join(errs...))
	return medians
}
