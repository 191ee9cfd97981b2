package vmtest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
)

// Internet is a handful of houses that have nothing in common but the internet. It needs
// root, for network namespaces.
type Internet struct {
	namespace  string
	houseCount int
	namespaces []string // namespaces
}

// NewInternet makes the internet, without any house on it. Close removes it, also when
// NewInternet failed: then the error says what this computer lacks.
func NewInternet() (*Internet, error) {
	t := &Internet{namespace: fmt.Sprintf("rhvm%d", os.Getpid()%100000)}
	return t, t.runCommands(
		"ip netns add @",
		"ip -n @ link add street type bridge",
		"ip -n @ link set street up",
	)
}

// Close removes the houses. Their machines must be off.
func (t *Internet) Close() {
	for _, ns := range t.namespaces {
		exec.Command("ip", "netns", "del", ns).Run() // what is left says so to the next run
	}
}

// runCommands runs commands until one fails; @ stands for the name of the town.
func (t *Internet) runCommands(commands ...string) error {
	for _, c := range commands {
		args := strings.Fields(strings.ReplaceAll(c, "@", t.namespace))
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", c, err, strings.TrimSpace(string(out)))
		}
		if args[1] == "netns" && args[2] == "add" {
			t.namespaces = append(t.namespaces, args[3])
		}
	}
	return nil
}

// House is one house: a network of its own, whose router is QEMU's NAT and lets nothing
// in but what is for the port of its box. Box and router have one public address, so
// that the box knows where it is; its pages are seen from inside of the house alone.
type House struct {
	PublicAddr  netip.Addr
	namespace   string
	acceptLoops sync.WaitGroup
	listeners   []io.Closer
}

const (
	p2pPort     = 4717           // that boxes use among themselves
	lanHTTPAddr = "192.168.77.1" // from where people in a house look at its pages
)

// AddHouse builds one.
func (t *Internet) AddHouse() (*House, error) {
	t.houseCount++
	h := &House{namespace: fmt.Sprintf("%sh%d", t.namespace, t.houseCount), PublicAddr: netip.AddrFrom4([4]byte{8, 1, byte(t.houseCount), 15})}
	port := fmt.Sprintf("door%d", t.houseCount)
	return h, t.runCommands(
		"ip netns add "+h.namespace,
		"ip -n "+h.namespace+" link set lo up",
		"ip -n "+h.namespace+" addr add "+lanHTTPAddr+"/32 dev lo",
		"ip -n @ link add "+port+" type veth peer name wan netns "+h.namespace,
		"ip -n @ link set "+port+" master street up",
		"ip -n "+h.namespace+" link set wan up",
		fmt.Sprintf("ip -n %s addr add %s/16 dev wan", h.namespace, h.PublicAddr),
	)
}

// Close ends what passes people on to the pages of the house.
func (h *House) Close() {
	for _, c := range h.listeners {
		c.Close()
	}
	h.acceptLoops.Wait()
}

// netdevArg are QEMU's arguments for a machine in the house.
func (h *House) netdevArg() string {
	b := h.PublicAddr.As4()
	return fmt.Sprintf("user,id=net,net=%d.%d.%d.0/24,ipv6=off,hostfwd=tcp:%s:80-:80,hostfwd=tcp:%s:%d-:%d,hostfwd=udp:%s:%d-:%d",
		b[0], b[1], b[2], lanHTTPAddr, h.PublicAddr, p2pPort, p2pPort, h.PublicAddr, p2pPort, p2pPort)
}

// startHTTPProxy passes the pages of the machine in the house on to an address of this
// computer, and returns that; it ends with the house.
func (h *House) startHTTPProxy() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	h.listeners = append(h.listeners, l)
	h.acceptLoops.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go h.proxyConn(c) // ends with either side
		}
	})
	return l.Addr().(*net.TCPAddr).Port, nil
}

func (h *House) proxyConn(client net.Conn) {
	defer client.Close()
	box, err := runInNamespace(h.namespace, func() (net.Conn, error) { return net.Dial("tcp4", lanHTTPAddr+":80") })
	if err != nil {
		return
	}
	defer box.Close()
	go func() {
		io.Copy(box, client)
		box.(*net.TCPConn).CloseWrite()
	}()
	io.Copy(client, box)
}

// runInNamespace runs fn in a network namespace; what it opens stays there.
func runInNamespace[T any](ns string, fn func() (T, error)) (T, error) {
	type result struct {
		v   T
		err error
	}
	done := make(chan result, 1)
	go func() {
		var r result
		defer func() { done <- r }()
		runtime.LockOSThread() // never unlocked: the thread ends with this function
		f, err := os.Open(filepath.Join("/run/netns", ns))
		if err != nil {
			r.err = err
			return
		}
		defer f.Close()
		if _, _, e := syscall.RawSyscall(sysSetns, f.Fd(), syscall.CLONE_NEWNET, 0); e != 0 {
			r.err = fmt.Errorf("enter %s: %w", ns, e)
			return
		}
		r.v, r.err = fn()
	}()
	r := <-done
	return r.v, r.err
}

// Command returns a command that runs in the house.
func (h *House) Command(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", h.namespace}, args...)...)
}
