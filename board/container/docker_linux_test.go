//go:build long

package container_test

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/board/container"
)

func TestContainer_FindsWhatDockerOffers(t *testing.T) {
	if !enter(t) {
		return
	}
	s := newService(t, newRuntime(t, newConfig(t)), "a", container.NetworkConfig{})
	s.addToImage("tmp/app/seed", "from-image", 1000)
	s.addToImage("bin/sudo", read(os.Getenv(probeEnvVar))+strings.Repeat("\x00", 64), 0)
	check(t, os.Chmod(filepath.Join(s.RootFS, "bin/sudo"), fs.ModeSetuid|0o755))
	s.User, s.Hostname, s.Input = "1000:1000", "wiki", strings.NewReader("typed")
	s.start("pid", "stdin", "sleep").want(
		"append /proc/1/fd/1 to stdout", "^ok$",
		"append /proc/1/fd/2 to stderr", "^ok$",
		"env HOSTNAME", "^ok wiki$",
		"read /etc/hostname", "^ok wiki$",
		"lookup wiki", "^ok "+s.Network.Addr().String()+"$",
		"read /tmp/app/seed", "^ok from-image$",
		"write /tmp/app/new", "^ok$",
		"run /bin/sudo euid", "^ok ok 0$",
	)
	waitUntil(t, "the log is complete", func() bool { return s.log.String() == "ok 1\nok typed\nto stdout\nto stderr\n" })
	check(t, s.Kill())

	s.NoNewPrivileges = true
	s.start("sleep").want("run /bin/sudo euid", "^ok ok 1000$")
	check(t, s.Kill())

	s.User = ""
	s.start("write /outside kept", "sleep").want("append /etc/hosts 192.0.2.9 added", "^ok$", "lookup added", "^ok 192.0.2.9$")
	check(t, s.Kill())
	if got := read(container.ChangesDir(s.Disk.Path(), "") + "/outside"); got != "kept" {
		t.Errorf("the changes have %q", got)
	}
	s.KeepsChanges, s.IsRootReadOnly = true, true
	s.Tmpfs, s.ShmBytes = map[string]int64{"/run": 2 << 20}, 3<<20
	s.start("sleep").want("read /outside", "^ok kept$", "write /outside", "read-only", "fill /run/a", "^ok 2$", "fill /dev/shm/a", "^ok 3$")
}

func TestContainer_EndsOnSignalsAsProcess1(t *testing.T) {
	if !enter(t) {
		return
	}
	s := newService(t, newRuntime(t, newConfig(t)), "a", container.NetworkConfig{})
	for _, s.HasInit = range []bool{false, true} {
		for _, action := range []string{"default-signals", "resend-signal"} {
			check(t, s.start(action, "sleep").Signal(syscall.SIGTERM))
			wantExit(t, s.Wait(), container.ExitError{Code: 143})
		}
		check(t, s.start("await-signal", "sleep").Signal(syscall.SIGTERM), s.Wait())
	}
}

func TestContainer_ReportsUnreapedOrphans(t *testing.T) {
	if !enter(t) {
		return
	}
	s := newService(t, newRuntime(t, newConfig(t)), "a", container.NetworkConfig{})
	s.start("sleep").want("orphans 100", "^ok$")
	if s.HasUnreapedOrphans() {
		t.Error("100 orphans are reported")
	}
	s.want("orphans 100", "^ok$")
	waitUntil(t, "200 orphans are reported", s.HasUnreapedOrphans)
	check(t, s.Kill())

	s.HasInit = true
	s.start("sleep")
	for range 4 { // more than the limit on processes
		s.want("orphans 200", "^ok$")
		waitUntil(t, "the init has reaped them", func() bool { return !s.HasUnreapedOrphans() })
	}
}

func TestNetwork_VisitorsComeFromTheGateway(t *testing.T) {
	if !enter(t) {
		return
	}
	s := newService(t, newRuntime(t, newConfig(t)), "a", container.NetworkConfig{})
	s.start("listen :1 PEER", "listen 0.0.0.0:2 PEER tcp4", "listen service:3 PEER", "listen 127.0.0.1:3 private",
		"listen 127.0.0.1:4 PEER", "listen [::1]:5 PEER", "listen [::]:6 PEER tcp6", "sleep")
	for port, want := range map[int]string{1: "240.0.0.1:", 2: "240.0.0.1:", 3: "240.0.0.1:", 4: "127.0.0.1:", 5: "[::1]:", 6: "[100::1]:"} {
		conn, err := s.Network.Dial(t.Context(), port)
		check(t, err)
		if got, _ := io.ReadAll(conn); conn.Close() != nil || !strings.HasPrefix(string(got), want) {
			t.Errorf("port %d sees the visitor %q, want %s", port, got, want)
		}
	}
	if got := s.Network.Listeners(); len(got) != 7 || !slices.Contains(got, container.Listener{Addr: netip.IPv6Loopback(), Port: 5}) {
		t.Errorf("the listeners are %v", got)
	}
}

// side returns a service that shares the disk, the network and the image of s.
func (s *service) side(name string) *service {
	side := &service{Spec: s.Spec, t: s.t, runtime: s.runtime}
	side.Name, side.Hostname, side.Output, side.Volumes = name, name, &side.log, nil
	return side
}

// Configurations of nginx name Docker's resolver, and programs such as Pi-hole serve DNS themselves.
func TestContainers_FindEachOtherThroughDockersResolver(t *testing.T) {
	if !enter(t) {
		return
	}
	cfg := container.NetworkConfig{HostNames: map[string][]string{"": {"app"}}}
	for i := range container.MaxSides {
		name := fmt.Sprint("side", i)
		cfg.Sides = append(cfg.Sides, name)
		cfg.HostNames[name] = []string{name}
	}
	app := newService(t, newRuntime(t, newConfig(t)), "a", cfg)
	last := app.side(cfg.Sides[container.MaxSides-1])
	app.start("listen :80 app", "listen 127.0.0.1:81 private", "listen :53 own", "sleep")
	last.start("write /etc/hosts", "sleep")
	app.want("dial tcp 127.0.0.1:53", "^ok own$")

	last.want("write /etc/resolv.conf", "^ok$", "append /etc/resolv.conf nameserver 127.0.0.11", "^ok$")
	last.want("lookup app", "^ok "+app.Network.Addr().String()+"$", "dial tcp app:80", "^ok app$")
	last.want("append /etc/resolv.conf options use-vc", "^ok$") // TCP
	last.want("lookup app", "^ok "+app.Network.Addr().String()+"$", "dial tcp 127.0.0.11:81", "refused")
}

func TestContainers_ShareANetworkAndTheirLimits(t *testing.T) {
	if !enter(t) {
		return
	}
	const internet = "203.0.113.1"
	newRouter(t, internet+"/32").Run(func() { serve(t) })
	check(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("0"), 0))
	r := newRuntime(t, newConfig(t))
	app := newService(t, r, "a", container.NetworkConfig{
		Sides:     []string{"db", "cache"},
		HostNames: map[string][]string{"": {"app"}, "db": {"db", "Postgres"}, "cache": {"cache"}},
	})
	db, cache := app.side("db"), app.side("cache")
	app.start("listen :80 app", "sleep")
	db.start("listen :80 db", "listen :5432 PEER", "listen 127.0.0.1:81 private", "write /etc/hosts", "sleep")
	app.want("dial tcp db:80", "^ok db$", "dial tcp postgres:5432", "^ok "+app.Network.Addr().String(), "dial tcp db:81", "refused")
	db.want("dial tcp app:80", "^ok app$", // by DNS, because its /etc/hosts is empty
		"dial tcp "+internet+":443", "^ok 192.168.1.2:", "dial tcp 192.168.1.1:443", "refused", "dial tcp "+internet+":25", "refused")
	_, err := app.Network.Dial(t.Context(), 5432)
	wantErr(t, err, syscall.ECONNREFUSED)

	stranger := newService(t, r, "b", container.NetworkConfig{}).start("sleep")
	stranger.want("dial tcp "+strings.TrimPrefix(app.run("lookup db")[0], "ok ")+":80", "refused|no route")
	check(t, stranger.Kill(), stranger.Network.Close())

	// Each of the two would fit the limit alone.
	cache.start("allocate 35", "sleep")
	check(t, app.Kill())
	app.Args = []string{"/probe", "allocate 35", "sleep"}
	second, err := r.Start(app.Spec)
	check(t, err)
	ended := make(chan error, 2)
	for _, c := range []*container.Container{cache.Container, second} {
		go func() { ended <- c.Wait() }()
	}
	wantExit(t, <-ended, container.ExitError{Code: 137, IsOutOfMemory: true})
	db.want("dial tcp db:80", "^ok db$")

	check(t, app.Disk.Close(), app.Network.Close(), r.Close())
	wantNoLeftovers(t)
}

func TestContainers_ShareFoldersAndFiles(t *testing.T) {
	if !enter(t) {
		return
	}
	cfg := newConfig(t)
	app := newService(t, newRuntime(t, cfg), "a", container.NetworkConfig{Sides: []string{"cron"}})
	dir, secret := app.Volumes["/data"], filepath.Join(cfg.StateDir, "secret")
	check(t, os.WriteFile(secret, []byte("of the box"), 0o666))
	cron := app.side("cron")
	app.User = "1000"
	app.start("sleep")

	cron.Mounts = []container.Mount{
		{Dir: dir, Target: "/shared", IsReadOnly: true},
		{Dir: dir, Target: "/etc/cron.conf", Subpath: "conf/cron", IsFile: true},
	}
	cron.Files = []container.File{{Target: "/run/secrets/password", Content: "hunter2", Mode: 0o400, UID: 7}}
	cron.start("sleep")
	app.want("write /data/a from-app", "^ok$", "link "+secret+" /data/absolute", "^ok$", "link ../../../../../../.."+secret+" /data/relative", "^ok$")
	cron.want("read /shared/a", "^ok from-app$", "write /shared/a", "read-only", "write /etc/cron.conf hourly", "^ok$",
		"read /run/secrets/password", "^ok hunter2$", "write /run/secrets/password", "read-only",
		"become 8", "^ok$", "read /run/secrets/password", "permission denied")
	app.want("read /data/conf/cron", "^ok hourly$")
	check(t, cron.Kill())

	for _, link := range []string{"absolute", "relative"} {
		cron.Mounts = []container.Mount{{Dir: dir, Target: "/stolen", Subpath: link, IsFile: true}}
		_, err := cron.runtime.Start(cron.Spec)
		wantErr(t, err, container.ErrCannotStart)
	}

	check(t, app.Kill(), app.Network.Close())
	network, err := app.runtime.Connect(app.Disk, container.NetworkConfig{})
	check(t, err)
	if check(t, network.Close()); exists(container.ChangesDir(app.Disk.Path(), "cron")) {
		t.Error("the changes of a former container still take space")
	}
}

func TestRuntime_KillsContainersWhileItsProcessHangs(t *testing.T) {
	if os.Getenv(ownerEnvVar) != "" {
		*container.MaxStall = 5 * time.Second
		newService(t, container.NewRuntime(newConfig(t)), "a", container.NetworkConfig{}).start("ignore-signals", "become 1000", "sleep")
		fmt.Println("started")
		time.Sleep(patience)
	}
	if !enter(t) {
		return
	}
	owner := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
	owner.Env = append(os.Environ(), ownerEnvVar+"="+t.TempDir(), "TMPDIR="+t.TempDir())
	out, err := owner.StdoutPipe()
	check(t, err, owner.Start())
	defer owner.Wait()
	defer owner.Process.Kill()
	if first, _ := bufio.NewReader(out).ReadString('\n'); first != "started\n" {
		t.Fatalf("the owner says: %s", first)
	}

	// The owner replaces a guard that has died, and its heartbeats keep the program alive.
	first := processesOf("container-guard")
	pid, err := strconv.Atoi(regexp.MustCompile(`\d+`).FindString(fmt.Sprint(first)))
	check(t, err)
	check(t, syscall.Kill(pid, syscall.SIGKILL))
	waitUntil(t, "there is a new guard", func() bool { now := processesOf("container-guard"); return now != nil && !slices.Equal(now, first) })
	time.Sleep(6 * time.Second)
	if len(processesOf("/probe\x00")) != 1 {
		t.Fatal("the guard has killed the program of a healthy process")
	}
	check(t, owner.Process.Signal(syscall.SIGSTOP))
	waitUntil(t, "the program dies", func() bool { return len(processesOf("/probe\x00")) == 0 })
}
