//go:build night

package remote

import (
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/publicname"
	"redhen/cmd/redhen/e2e/webdriver"
)

var playgroundDir = flag.String("playground", "", "absolute path of a directory; TestPlayground puts its scripts there and waits for commands")

const playgroundHelp = `The simulated internet is running.

The houses mill, oak and hill are behind carrier NAT and form a circle without remote access. Log in
at http://mill.local as mill-keeper with the password %[2]q.
The host "server" is an empty rented server with the addresses %[3]s and %[4]s.
It has no systemd, so use "redhen relay" there, not "redhen install". You own example.org.
The phone "keeper" is in the house mill. The phone "dora" is on another network.

  %[1]s/on HOST COMMAND...     run redhen, curl, nextcloudcmd or any other program on a host
  %[1]s/do dns 'RECORD'        add a record to example.org, in zone file syntax
  %[1]s/do PHONE open URL      each browser command prints the resulting page
  %[1]s/do PHONE tap TEXT
  %[1]s/do PHONE fill FIELD VALUE
  %[1]s/do PHONE upload /PATH
  %[1]s/do PHONE screenshot /PATH.png
  %[1]s/do PHONE show
  %[1]s/do burn HOUSE
  %[1]s/do quit
`

// onScript runs a command on a host. Each host has its own state directory for redhen.
const onScript = `#!/bin/sh
host=$1; shift
exec nsenter --target %[1]s --mount --pid --net --wdns="$PWD" ip netns exec "$host" \
	env -i PATH=%[2]q/bin:"$PATH" HOME=/run LANG=C.UTF-8 REDHEN_STATE="/run/$host" "$@"
`

// doScript sends its arguments to the test.
const doScript = `#!/bin/sh
for word; do shift; set -- "$@" --data-urlencode "arg=$word"; done
exec curl --silent --show-error --fail-with-body --unix-socket %q "$@" http://playground/
`

// TestPlayground keeps the network of TestFriend_ThreeHousesBehindCarrierNAT running, without a
// relay, so that a person can follow the manual in it.
func TestPlayground(t *testing.T) {
	if *playgroundDir == "" {
		t.Skip("the flag -playground is not set")
	}
	simulate(t, func(n *internet) {
		server, boxes := n.addServer("server"), n.addCarrierNATCircle("mill", "oak", "hill")
		p := &playground{boxes: boxes, quit: make(chan struct{}, 1), browsers: map[string]*browser{
			"keeper": boxes[0].home.addPhone("keeper").startBrowser(webdriver.Chromium),
			"dora":   n.addVisitor("dora").startBrowser(webdriver.Chromium),
		}}
		dir, socket := *playgroundDir, filepath.Join(*playgroundDir, "socket")
		n.writeFile(filepath.Join(dir, "on"), fmt.Sprintf(onScript, outerPID, dir))
		n.writeFile(filepath.Join(dir, "do"), fmt.Sprintf(doScript, socket))
		n.shell("cd %q; chmod +x on do; rm -f socket; mkdir -p bin; ln -sf %q bin/redhen", dir, os.Getenv(boxproc.ProgramEnvVar))
		defer os.Remove(filepath.Join(dir, "on")) // it names a process ID
		listener, err := net.Listen("unix", socket)
		n.must(err)
		control := &http.Server{Handler: p}
		go control.Serve(listener) // returns on Shutdown
		fmt.Printf(playgroundHelp, dir, password, server.ipv4, server.ipv6)
		<-p.quit
		n.must(control.Shutdown(n.Context()))
	})
}

// playground executes the commands of doScript.
type playground struct {
	boxes    []*box
	browsers map[string]*browser
	quit     chan struct{}
}

func (p *playground) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	err := r.ParseForm()
	var args [4]string
	copy(args[:], r.Form["arg"])
	if err == nil {
		err = p.execute(args)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else if b := p.browsers[args[0]]; b != nil {
		time.Sleep(time.Second) // lets a navigation begin
		fields, _ := webdriver.RunScript[string](b.Browser, `return [...document.querySelectorAll("input:not([type=hidden]), textarea")]
			.map(e => "field " + e.name + " = " + e.value).join("\n")`) // text reports a failure of the browser
		fmt.Fprintf(w, "%s\n\n%s\n", b.text(), fields)
	}
}

func (p *playground) execute(args [4]string) error {
	house := slices.IndexFunc(p.boxes, func(b *box) bool { return b.Namespace == args[1] })
	switch {
	case p.browsers[args[0]] != nil:
		return p.browsers[args[0]].execute(args[1], args[2], args[3])
	case args[0] == "dns" && args[1] != "":
		return publicname.AddZoneRecord(parentServerIP+":53", parentZone, args[1])
	case args[0] == "burn" && house >= 0:
		p.boxes[house].burn()
	case args[0] == "quit":
		p.quit <- struct{}{}
	default:
		return fmt.Errorf("unknown command %q", args)
	}
	return nil
}

func (b *browser) execute(command, target, value string) error {
	switch command {
	case "show":
		return nil
	case "open":
		return b.Navigate(target)
	case "tap":
		return b.tap(target)
	case "fill":
		field, err := b.FindElement(fieldPath(target))
		if err != nil {
			return err
		}
		return field.ReplaceText(value)
	case "upload":
		field, err := b.FindElement(`//input[@type="file"]`)
		if err != nil {
			return err
		}
		return field.ChooseFiles(target)
	case "screenshot":
		png, err := b.FullPageScreenshot(false)
		if err != nil {
			return err
		}
		return os.WriteFile(target, png, 0o644)
	}
	return fmt.Errorf("unknown browser command %q", command)
}
