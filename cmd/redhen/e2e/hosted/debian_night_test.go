//go:build e2e && night

package hosted

import (
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/images/layout"
)

const (
	// The commands of the manual.
	installRuntime = "apt-get install -y --no-install-recommends crun catatonit >/dev/null 2>&1"
	turnOnUfw      = "ufw allow ssh; ufw allow 80,443,8443/tcp; ufw allow 4717; ufw --force enable"

	echoPort = ":8099" // of a web server on the internet and at home
)

// withDebian calls test in an internet that has a web server at echoPort.
func withDebian(t *testing.T, boards []layout.Board, test func(*internet)) {
	if os.Getenv(imageDirEnv) == "" {
		t.Setenv(imageDirEnv, t.TempDir())
	}
	debianRoot(t)
	for _, board := range boards {
		flashImage(t, board)
	}
	withInternet(t, func(n *internet) {
		n.timeout = 20 * time.Minute // the boxes are emulated
		n.serve(echoPort, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "reached") }), nil)
		test(n)
	})
}

// startDocker starts Docker with a container that has a published port. The container also pings the home
// network, so that its log shows each lost packet.
func (s *server) startDocker() {
	s.do(`systemctl start docker
		tar -C /usr/bin -c busybox | docker import - busybox
		docker run --detach --name own --restart always --stop-timeout 0 --publish 8081:80 busybox /busybox sh -c '
			echo own >/index.html; /busybox httpd -h /
			while :; do /busybox ping -q -c 1 -W 60 ` + homeIP + ` >/dev/null && echo ok || echo lost; /busybox sleep 1; done'`)
	s.checkDocker()
}

// checkDocker checks that Docker's container has its network now, and has never lost a packet.
func (s *server) checkDocker() {
	s.t.Helper()
	s.await("Docker's published port answers", s.phone.shows("http://"+s.ip()+":8081/", "own"))
	log := s.do("docker exec own /busybox ping -q -c 1 -W 60 " + homeIP + " >/dev/null; docker logs own")
	s.t.Logf("RESULT: Docker's container has had %d replies", strings.Count(log, "ok"))
	if lost := strings.Count(log, "lost"); lost > 0 {
		s.t.Errorf("Docker's container has lost %d packets", lost)
	}
}

// awaitNoLeftovers waits until the server has nothing of a running program.
func (s *server) awaitNoLeftovers() {
	s.t.Helper()
	s.awaitSuccess(`if (nft list ruleset; ip link; ls /run/redhen-containers/uplinks*) 2>/dev/null | grep 'redhen\|rhc'; then exit 1; fi
		if cat /sys/fs/cgroup/redhen-*/*/program/cgroup.procs 2>/dev/null | grep .; then exit 1; fi`)
}

// output returns what a shell line without single quotes prints in the program's main container.
func (a *app) output(line string) string {
	a.t.Helper()
	page := a.runCommand("sh -c '" + line + "; echo end'")
	return strings.TrimSuffix(html.UnescapeString(page.Matches(`(?s)<samp>(.*)</samp>`)[0]), "end\n")
}

// checkNetwork checks that the program reaches the internet, but neither the home network, nor the
// server, nor Docker's container.
func (a *app) checkNetwork(s *server) {
	a.t.Helper()
	fetch := func(addr string) string { return "timeout 30 wget -q -O - http://" + addr + "/" }
	a.await("the program reaches the internet", func() error {
		if got := a.output(fetch(publicIP + echoPort)); !strings.Contains(got, "reached") {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
	var lines []string
	for _, addr := range []string{homeIP + echoPort, s.ip() + ":80", s.ip() + ":8081", "172.17.0.2:80"} {
		lines = append(lines, fetch(addr))
	}
	if got := a.output(strings.Join(lines, "; ")); strings.Count(got, "Connection refused") != len(lines) {
		a.t.Errorf("want each connection to be refused:\n%s", got)
	}
}

// describeSandbox returns the privileges and limits that a process of the program has.
func (a *app) describeSandbox() string {
	return a.output(`grep -E "^(Cap|NoNewPrivs|Umask|Seccomp:)" /proc/self/status; ulimit -n; ` +
		`cat /proc/self/oom_score_adj /sys/fs/cgroup/memory.max; ls /dev`)
}

// writeInFossil adds a page to Fossil's SQLite database, and waits until the circle has saved it.
func (a *app) writeInFossil(name string) {
	list := func() (snapshots []service.Snapshot) {
		a.manager.call("GET /v1"+a.path()+"/snapshots?all=true", nil, &snapshots) // the caller tries again
		return snapshots
	}
	a.output("echo text | fossil wiki create " + name + " -R /data/repo")
	writtenAt := time.Now()
	a.await(name+" is saved", func() error {
		// A snapshot that was under way may lack the page, so the data keeps changing until there is a later one.
		if slices.ContainsFunc(list(), func(s service.Snapshot) bool { return s.Time.After(writtenAt.Add(maxLoss)) }) {
			return nil
		}
		a.output("date >/data/time; sleep 5")
		return errors.New("there is no later snapshot")
	})
}

// Ben has a flashed box, and Clara a Debian server with Docker and ufw. Anna's box hosts nothing, and makes
// the majority. Each of the other two loses its line while it runs Fossil. Clara then turns hosting off.
func TestDebian_TakesOverFromAFlashedBoxAndBack(t *testing.T) {
	withDebian(t, []layout.Board{layout.AMD64}, func(n *internet) {
		houses := n.addHouses(3)
		mill, flashed := houses[0], houses[1]
		flashed.flashBox(layout.AMD64, flashImage(t, layout.AMD64))
		debian := houses[2].startServer()
		mill.setUpBox(t.TempDir())
		t.Log(debian.do(turnOnUfw + "; " + installRuntime + "; ./redhen install --hosting"))
		debian.startDocker()
		formCircle(houses)

		config := imagetest.Config{Cmd: []string{"sh", "-c", serveFossil}, Env: []string{searchPath, "HOME=/tmp", "USER=admin"},
			User: "1000:1000", ExposedPorts: set("8080/tcp"), Volumes: set("/data")}
		image := imagetest.New(t, runtime.GOARCH, config, programLayer(t, map[string]string{"usr/bin/fossil": "fossil"}))
		a := install(houses, "wiki", "@program.other", "image", n.push("fossil:1", image), "disk", "32 MB")
		a.houses = houses[1:]
		a.allowEverywhere()
		sandbox := a.describeSandbox()

		var pages []string
		takeOver := func(from, to *house) (reconnect func()) {
			pages = append(pages, "WrittenAt"+from.name)
			a.writeInFossil(pages[len(pages)-1])
			must(t, a.hasState(from, "running")) // on an overloaded host, an emulated box can lose its lease
			a.awaitState(to, "ready")
			reconnect = from.cutLine()
			cutAt := time.Now()
			a.awaitState(to, "running")
			for _, page := range pages {
				n.await("the wiki has "+page, mill.phone.shows("/~wiki/wcontent", page))
			}
			t.Logf("RESULT: %s has taken over from %s after %.0f s", to.name, from.name, time.Since(cutAt).Seconds())
			a.runCommand("fossil test-integrity -R /data/repo").WantText("@program.command.done", " 0 errors")
			return reconnect
		}
		reconnect := takeOver(flashed, debian.house)
		a.checkNetwork(debian)
		if got := a.describeSandbox(); got != sandbox {
			t.Errorf("on Debian the program has:\n%s\nOn the flashed box it had:\n%s", got, sandbox)
		}
		reconnect()
		reconnect = takeOver(debian.house, flashed)
		debian.awaitNoLeftovers()
		debian.checkDocker()
		reconnect()

		const addBackup = "echo " + password + " | redhen backup add --as clara --dir "
		debian.awaitSuccess("install -d -o redhen /srv/backups; " + addBackup + "/srv/backups")
		debian.awaitSuccess("redhen backup run; ls /srv/backups/snapshots | grep .")
		out, err := debian.try("mkdir /srv/others; " + addBackup + "/srv/others")
		if err == nil || debian.do("ls /srv/others") != "" {
			t.Errorf("the box writes to a folder of root: %s", out)
		}
		debian.do("redhen install --no-hosting")
		n.await("the box runs again", func() error { return debian.call(boxapi.GetStatus.Route, nil, nil) })
		if got := debian.do("find /var/lib/redhen /srv/backups ! -user redhen; ps -C redhen -o user= | sort -u"); got != "redhen" {
			t.Errorf("want only the user redhen:\n%s", got)
		}
		debian.checkDocker()
	})
}

// Anna's box is installed without hosting. She turns that on, and later starts ufw and Docker beside her
// program. At the end she turns hosting off.
func TestDebian_HostsBesideDockerAndUfw(t *testing.T) {
	withDebian(t, nil, func(n *internet) {
		houses := n.addHouses(2)
		s := houses[0].startServer()
		houses[1].setUpBox(t.TempDir())
		s.do("./redhen install")
		formCircle(houses)

		config := imagetest.Config{Entrypoint: []string{"httpd", "-f", "-p", "8080", "-h", "/data"}, Env: []string{searchPath},
			ExposedPorts: set("8080/tcp"), Volumes: set("/data")}
		image := n.push("pages:1", imagetest.New(t, runtime.GOARCH, config, programLayer(t, nil)))
		a := install(houses, "pages", "@program.other", "image", image, "memory", "64 MB", "disk", "32 MB")
		a.houses = houses[:1]
		s.phone.Get("/").Click("@hosting.setup.how").WantText(pagetest.Verbatim("sudo redhen install --hosting"))
		if out, err := s.try("redhen install --hosting"); err == nil || !strings.Contains(out, "apt install crun catatonit") {
			t.Errorf("without crun: %s", out)
		}
		if out := s.do(installRuntime + "; redhen install --hosting"); !strings.Contains(out, "runs as root") {
			t.Errorf("the administrator is not warned: %s", out)
		}
		a.allowEverywhere()
		a.output("echo eggs >/data/index.html")
		a.checkNetwork(s)
		s.do("[ $(cat /proc/sys/net/ipv4/ip_forward) = 0 ]")

		s.do("systemctl start nftables") // flushes the whole ruleset
		a.checkNetwork(s)
		s.startDocker()
		s.do("iptables -S FORWARD | grep -x -- '-P FORWARD DROP'")
		a.checkNetwork(s)
		for _, change := range []string{turnOnUfw, "systemctl restart docker; ufw reload; systemctl daemon-reload"} {
			s.do(change)
			s.checkDocker()
			a.checkNetwork(s)
		}

		// The program must not outlive a box that dies together with its guard.
		s.do("systemctl kill --signal KILL redhen; systemctl stop redhen")
		s.awaitNoLeftovers()
		s.checkDocker()
		s.do("systemctl start redhen")
		a.awaitState(s.house, "running")
		a.checkNetwork(s)

		a.output("echo milk >>/data/index.html")
		s.do("redhen install --no-hosting")
		s.awaitNoLeftovers()
		s.checkDocker()

		// Ben's box continues with what the program wrote last.
		a.houses = houses[1:]
		a.allowEverywhere()
		n.await("the last write is there", houses[1].phone.shows("/~pages/", "eggs milk"))
	})
}
