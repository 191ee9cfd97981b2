//go:build bench

package bench

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
)

const (
	quiesceDelay = time.Minute
	idleDuration = 5*time.Minute + 10*time.Second // long enough for every box to query its peers' status
)

// idleUsage is the resource usage of the busiest house while no user is active.
type idleUsage struct {
	bytesPerSecond float64 // to a single peer
	memoryMiB      float64
	cpuPercent     float64 // percent of one core
}

// TestIdle_ResourceUsage measures three idle houses with 100 spaces. The baseline is an empty etcd
// cluster.
func TestIdle_ResourceUsage(t *testing.T) {
	requireTools(t, "etcd")
	backgroundTurn.Lock()
	endSetup := sync.OnceFunc(backgroundTurn.Unlock)
	defer endSetup()
	t.Parallel()
	c, e := newThreeHouseCircle(t), newEtcdCluster(t)
	for i := len(c.boxes); i < 100; i++ {
		_, err := boxapi.AddAccount.Call(t.Context(), c.boxes[i%3].Client, boxapi.AddAccountRequest{Login: fmt.Sprint("person", i), Password: testPassword})
		must(t, err)
	}
	c.waitUntilReplicated(t)
	time.Sleep(quiesceDelay)
	c.waitUntilReplicated(t) // every box has learned that the new spaces are idle
	boxUsage := c.startUsageMeter(t, []processID{c.boxes[0].process(), c.boxes[1].process(), c.boxes[2].process()})
	etcdUsage := e.startUsageMeter(t, e.members)
	endSetup()
	time.Sleep(idleDuration)
	got, baseline := boxUsage(), etcdUsage()
	printMeasurement("idle_sent", got.bytesPerSecond, "B/s", baseline.bytesPerSecond)
	printMeasurement("idle_memory", got.memoryMiB, "MiB", baseline.memoryMiB)
	printMeasurement("idle_processor", got.cpuPercent, "%", baseline.cpuPercent)
}

// startUsageMeter starts measuring, and returns a function that reports the usage from now until it
// is called. The slice holds one process for each house.
func (n testNetwork) startUsageMeter(t *testing.T, processes []processID) func() idleUsage {
	began := time.Now()
	var peak idleUsage
	cpuBefore, sentBefore := map[processID]time.Duration{}, map[[2]houseNamespace]int64{}
	for i, from := range n.houses {
		cpuBefore[processes[i]], peak.memoryMiB = processes[i].cpuTime(t), max(peak.memoryMiB, processes[i].anonMemoryMiB(t))
		for _, to := range n.houses {
			sentBefore[[2]houseNamespace{from, to}] = n.BytesSent(from.publicAddr, to.publicAddr)
		}
	}
	return func() idleUsage {
		elapsed := time.Since(began).Seconds()
		for p, before := range cpuBefore {
			peak.memoryMiB = max(peak.memoryMiB, p.anonMemoryMiB(t))
			peak.cpuPercent = max(peak.cpuPercent, 100*(p.cpuTime(t)-before).Seconds()/elapsed)
		}
		for pair, before := range sentBefore {
			peak.bytesPerSecond = max(peak.bytesPerSecond, float64(n.BytesSent(pair[0].publicAddr, pair[1].publicAddr)-before)/elapsed)
		}
		return peak
	}
}
