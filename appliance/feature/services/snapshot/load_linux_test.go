//go:build long

package snapshot

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// nobody is the user ID of the programs. PostgreSQL refuses to run as root.
const nobody = 65534

// workload is a real program that writes constantly. Its shell scripts run in its own volume.
type workload struct {
	name, setup, run string
	// check runs in a restored volume. It fails if the data is corrupt, and otherwise ends its
	// output with a number that grows with the work done.
	check string
}

var (
	sqliteLoad = workload{
		name: "sqlite",
		setup: `for mode in wal delete; do sqlite3 $mode.db "pragma journal_mode=$mode; create table t(id integer primary key, n, pad);
			create index i on t(pad); insert into t select value, 0, randomblob(100) from generate_series(1, 5000)"; done`,
		run: `for mode in wal delete; do
			yes "update t set n=n+1, pad=randomblob(100) where id in (select value*100-r from generate_series(1, 50), (select abs(random())%100 r limit 1));" |
			sqlite3 -cmd "pragma synchronous=off" $mode.db & done; wait`,
		check: `for mode in wal delete; do
			test "$(sqlite3 $mode.db 'pragma integrity_check')" = ok; done; sqlite3 wal.db 'select sum(n) from t'`,
	}
	gitLoad = workload{
		name:  "git",
		setup: `git init -q; git config user.name Test; git config user.email test@example.org; git commit -q --allow-empty -m 0`,
		run: `for ((i = 1; ; i++)); do head -c 3000 /dev/urandom >file$((i % 30)); git add .; git commit -qm $i
			((i % 15)) || git gc -q --prune=now; done`,
		check: `git fsck --full --strict; git rev-list --count HEAD`,
	}
	postgresLoad = workload{
		name: "postgres",
		setup: `initdb -N --wal-segsize=1 -D data
			printf '%s\n' "listen_addresses=''" "unix_socket_directories='$PWD'" min_wal_size=2MB max_wal_size=4MB shared_buffers=4MB \
				dynamic_shared_memory_type=mmap >>data/postgresql.conf
			pg_ctl -D data -l log start; pgbench -h $PWD -i postgres; pg_ctl -D data stop`,
		run: `pg_ctl -D data -l log start; trap 'pg_ctl -D data stop -m immediate' EXIT; pgbench -h $PWD -n -c 2 -T 9999 postgres`,
		check: `rm data/postmaster.pid
			echo "select count(*) as balanced from pgbench_history having coalesce(sum(delta), 0) = all (values ((select sum(abalance) from pgbench_accounts)),
				((select sum(tbalance) from pgbench_tellers)), ((select sum(bbalance) from pgbench_branches)))" |
			postgres --single -j -F -D data postgres | grep -Po 'balanced = "\K\d+'`,
	}
	// mmapLoad is this test program. It counts in a mapped file, and then logs the count.
	mmapLoad = workload{
		name:  "mmap",
		setup: `head -c 8 /dev/zero | tee mapped >logged`,
		run:   `SNAPSHOT_TEST_COUNTER=1 exec /proc/self/fd/3 -test.run '^TestCounterProcess$'`,
		check: `mapped=$(od -An -td8 mapped) logged=$(od -An -td8 logged); ((mapped == logged || mapped == logged + 1)); echo $mapped`,
	}
)

func TestCounterProcess(t *testing.T) {
	if os.Getenv("SNAPSHOT_TEST_COUNTER") == "" {
		t.Skip("runs only as the program of mmapLoad")
	}
	f := testkit.Value(os.OpenFile("mapped", os.O_RDWR, 0))
	mapped := testkit.Value(unix.Mmap(int(f.Fd()), 0, 8, unix.PROT_WRITE|unix.PROT_READ, unix.MAP_SHARED))
	for range time.Tick(time.Millisecond) {
		count := (*atomic.Uint64)(unsafe.Pointer(&mapped[0])).Add(1)
		testkit.Must(t, writeAt("logged", 0, binary.NativeEndian.AppendUint64(nil, count)))
	}
}

func shell(dir, script string) *exec.Cmd {
	postgres, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	cmd := exec.Command("bash", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + strings.Join(append(postgres, "/usr/bin", "/bin"), ":"), "HOME=" + dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	return cmd
}

// freezer is a version 2 cgroup, as a container has.
type freezer string

func newFreezer(t *testing.T) freezer {
	_, own, _ := strings.Cut(string(testkit.Value(os.ReadFile("/proc/self/cgroup"))), "0::")
	root := "/sys/fs/cgroup"
	if _, err := os.Stat(root + "/unified"); err == nil {
		root += "/unified"
	}
	f := freezer(testkit.Value(os.MkdirTemp(filepath.Join(root, strings.TrimSpace(own)), "snapshot-test-")))
	t.Cleanup(func() {
		testkit.Must(t, errors.Join(f.set("kill", "1", "populated 0"), os.Remove(string(f))))
	})
	return f
}

func (f freezer) set(name, value, event string) error {
	err := os.WriteFile(string(f)+"/cgroup."+name, []byte(value), 0)
	if err == nil && !testkit.Poll(time.Minute, time.Millisecond, func() bool {
		return bytes.Contains(testkit.Value(os.ReadFile(string(f)+"/cgroup.events")), []byte(event))
	}) {
		return fmt.Errorf("the cgroup did not report %q", event)
	}
	return err
}

func (f freezer) freeze(context.Context) error { return f.set("freeze", "1", "frozen 1") }
func (f freezer) thaw() error                  { return f.set("freeze", "0", "frozen 0") }

func (f freezer) start(t *testing.T, dir string, w workload) {
	testkit.Must(t, errors.Join(os.Mkdir(dir, 0o755), os.Chown(dir, nobody, nobody)))
	if out, err := shell(dir, w.setup).CombinedOutput(); err != nil {
		t.Fatalf("set up %s: %v\n%s", w.name, err, out)
	}
	cmd, cgroup, self := shell(dir, w.run), testkit.Value(os.Open(string(f))), testkit.Value(os.Open("/proc/self/exe"))
	defer cgroup.Close()
	defer self.Close()
	cmd.ExtraFiles = []*os.File{self}
	cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD, cmd.SysProcAttr.Setpgid = true, int(cgroup.Fd()), true
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() { // PostgreSQL must get the chance to remove its shared memory
		testkit.Must(t, errors.Join(syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM), f.thaw()))
		cmd.Wait()
	})
}

// loadTest takes snapshots of running programs, and checks what a standby restores.
type loadTest struct {
	workloads              []workload
	skipsFreeze, skipsSync bool
}

// run returns the first corruption. It continues beyond count snapshots until every program has
// made progress.
func (l loadTest) run(t *testing.T, count int) error {
	store := newStore()
	holder, standby := newDisk(t, "512M").newBox(store).start(), newBox(t, store)
	f, scratch := newFreezer(t), filepath.Join(publicTempDir(t), "copy")
	pauser := &Pauser{f.freeze, f.thaw}
	if l.skipsFreeze {
		pauser.Freeze = func(context.Context) error { return nil }
	}
	if l.skipsSync {
		holder.dir.Sync = func() error { return nil }
	}
	for _, w := range l.workloads {
		f.start(t, holder.path(w.name), w)
		if w.name == "postgres" {
			testkit.WaitUntil(t, "PostgreSQL starts", time.Minute, 10*time.Millisecond, func() bool {
				return shell("/", "pg_isready -h "+holder.path(w.name)).Run() == nil
			})
		}
	}
	progress, advances := make([]int, len(l.workloads)), make([]int, len(l.workloads))
	var pauses []time.Duration
	for n := 0; n < count || slices.Min(advances) < max(count/4, 2); n++ {
		if n > count+200 {
			t.Fatalf("the programs advanced only %v times", advances)
		}
		time.Sleep(20 * time.Millisecond)
		result, err := holder.Save(t.Context(), store, pauser, Label{})
		if err != nil && l.skipsFreeze { // a file has vanished
			continue
		}
		testkit.Must(t, errors.Join(err, holder.WriteBase(t.Context(), store), f.freeze(t.Context()))) // the check needs the processor
		if pauses = append(pauses, result.Pause); n%20 == 19 {
			testkit.Must(t, os.Remove(standby.dir.statePath())) // the standby restores from a base
			standby.restart()
		}
		testkit.Must(t, os.RemoveAll(scratch))
		run(t, "cp", "-a", standby.catchUp().dir.Path, scratch)
		for i, w := range l.workloads {
			out, err := shell(filepath.Join(scratch, w.name), w.check).CombinedOutput()
			if err != nil {
				return fmt.Errorf("%s is corrupt in snapshot %d: %v\n%s", w.name, n+1, err, out)
			}
			numbers := slices.DeleteFunc(strings.Split(string(out), "\n"), func(s string) bool { return s == "" || strings.Trim(s, "0123456789") != "" })
			done := testkit.Value(strconv.Atoi(numbers[len(numbers)-1]))
			if done < progress[i] {
				return fmt.Errorf("%s went back from %d to %d in snapshot %d", w.name, progress[i], done, n+1)
			} else if done > progress[i] {
				progress[i], advances[i] = done, advances[i]+1
			}
		}
		testkit.Must(t, f.thaw())
	}
	slices.Sort(pauses)
	t.Logf("%d snapshots, %d bases, work done %v, median pause %v, longest %v",
		len(pauses), store.count(basePrefix), progress, pauses[len(pauses)/2], pauses[len(pauses)-1])
	return nil
}

func TestSnapshots_AreConsistentUnderLoad(t *testing.T) {
	l, runs, count := loadTest{workloads: []workload{sqliteLoad, gitLoad, mmapLoad}}, 1, 4
	if testtier.Night { // 200 snapshots, in several runs because the checks slow down as the data grows
		l.workloads, runs, count = append([]workload{postgresLoad}, l.workloads...), 5, 40
	}
	for i := range runs {
		t.Run(fmt.Sprint(i), func(t *testing.T) { testkit.Must(t, l.run(t, count)) })
	}
}

// TestSnapshots_NeedFreezeAndSync shows that the checks above can fail.
func TestSnapshots_NeedFreezeAndSync(t *testing.T) {
	variants := map[string]loadTest{"WithoutSync": {workloads: []workload{mmapLoad}, skipsSync: true}}
	if testtier.Night {
		variants["WithoutFreeze"] = loadTest{workloads: []workload{sqliteLoad}, skipsFreeze: true}
	}
	for name, l := range variants {
		t.Run(name, func(t *testing.T) {
			err := l.run(t, 200)
			if t.Logf("%.200v", err); err == nil {
				t.Error("all snapshots were intact")
			}
		})
	}
}
