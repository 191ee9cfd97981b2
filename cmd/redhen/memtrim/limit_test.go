package memtrim

import (
	"testing"
	"testing/fstest"
)

// The formats are those of proc_meminfo(5), proc_pid_limits(5) and cgroups(7).
func TestAvailableMemory_ReturnsSmallestLimit(t *testing.T) {
	const meminfo = "MemTotal:         439184 kB\nMemFree:           12000 kB\n"
	for name, tc := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"nothing readable": {nil, 0},
		"a board":          {map[string]string{"proc/meminfo": meminfo, "proc/self/limits": "Max data size  unlimited  unlimited  bytes\n"}, 439184 << 10},
		"ulimit -d":        {map[string]string{"proc/meminfo": meminfo, "proc/self/limits": "Max data size  5000  unlimited  bytes\n"}, 5000},
		"cgroup v1":        {map[string]string{"proc/meminfo": meminfo, "sys/fs/cgroup/memory/memory.limit_in_bytes": "7000\n"}, 7000},
		"a parent cgroup": {map[string]string{
			"proc/meminfo": meminfo, "proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "9000\n",
		}, 9000},
	} {
		root := fstest.MapFS{}
		for path, text := range tc.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := availableMemory(root); got != tc.want {
			t.Errorf("%s: got %d, want %d", name, got, tc.want)
		}
	}
}

func TestMemoryLimit_LeavesReservedMemory(t *testing.T) {
	for _, tc := range []struct{ have, reserved, want int64 }{{1000, 0, 600}, {1000, 500, 300}, {1000, 2000, 240}, {200, 100, 120}} {
		if got := memoryLimit(tc.have<<20, tc.reserved<<20); got != tc.want<<20 {
			t.Errorf("%+v (in MiB): got %d bytes", tc, got)
		}
	}
}
