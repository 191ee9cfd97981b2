package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	nl80211 "github.com/mdlayher/wifi"

	"redhen/board/ifaddr"
	"redhen/board/subprocess"
	"redhen/board/wifi"
	"redhen/board/wifi/hotspot"
	"redhen/images/vmtest/wifilab"
)

// simulator simulates the box's surroundings: access points and a phone.
type simulator struct {
	stopAPFuncs     map[int]func() // functions that stop the access points, by radio
	phoneSupplicant *subprocess.Child
	httpClient      *http.Client
	resolver        *net.Resolver // the phone's DNS resolver
}

func newSimulator() *simulator {
	if b, err := net.InterfaceByName("lo"); err == nil {
		ifaddr.Add(b.Name, "127.0.0.1/8")
	}
	jar, _ := cookiejar.New(nil) // never fails
	s := &simulator{stopAPFuncs: map[int]func(){}}
	s.resolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "udp", hotspot.BoxIP+":53")
	}}
	s.httpClient = &http.Client{
		Jar: jar, Timeout: 30 * time.Second,
		Transport: &http.Transport{DisableKeepAlives: true, DialContext: (&net.Dialer{Resolver: s.resolver, Timeout: 10 * time.Second}).DialContext},
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		},
	}
	return s
}

// handleRequest executes one request.
func (s *simulator) handleRequest(o wifilab.Request) (a wifilab.Response) {
	var err error
	switch o.Do {
	case "open":
		err = s.startAccessPoint(o)
	case "close":
		if stop := s.stopAPFuncs[o.Radio]; stop != nil {
			stop()
			delete(s.stopAPFuncs, o.Radio)
		}
	case "scan":
		a.Names, err = s.scanSSIDs()
	case "join":
		a.Text, err = s.connectPhone(o)
	case "leave":
		s.disconnectPhone()
	case "lookup":
		a.Names, err = s.resolver.LookupHost(context.Background(), o.URL)
	case "get", "post":
		err = s.sendHTTPRequest(o, &a)
	case "kill":
		err = killBoxProcess(o.URL)
	case "read":
		var b []byte
		b, err = os.ReadFile("/proc/1/root" + o.URL)
		a.Text = string(b)
	case "radio":
		err = readBoxRadioState(&a)
	case "doze":
		err = enablePowerSave()
	case "log":
		err = fetchBoxLog(o.URL, &a)
	default:
		err = fmt.Errorf("unknown command: %s", o.Do)
	}
	if err != nil {
		a.Err = err.Error()
	}
	return a
}

// startAccessPoint starts an access point with a DHCP server on a radio. The network uses the
// addresses 10.0.RADIO.x.
func (s *simulator) startAccessPoint(o wifilab.Request) error {
	iface := fmt.Sprint("wlan", o.Radio)
	conf := fmt.Sprintf("/run/ap%d.conf", o.Radio)
	text := fmt.Sprintf("interface=%s\ndriver=nl80211\nssid=%s\nhw_mode=g\nchannel=%d\n%s\n", iface, o.SSID, []int{1, 6, 11, 1, 6}[o.Radio], o.Lines)
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		return err
	}
	c, err := subprocess.Start(nil, "/usr/sbin/hostapd", conf)
	if err != nil {
		return err
	}
	if err := s.waitForRadio(o.Radio, nl80211.InterfaceTypeAP); err != nil {
		c.Stop()
		return err
	}
	routerAddr := netip.AddrFrom4([4]byte{10, 0, byte(o.Radio), 1})
	if err := ifaddr.Add(iface, routerAddr.String()+"/24"); err != nil {
		c.Stop()
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- hotspot.ServeDHCP(ctx, iface, routerAddr) }()
	s.stopAPFuncs[o.Radio] = func() {
		cancel()
		<-served
		c.Stop()
		ifaddr.ClearIPv4(iface)
	}
	return nil
}

// radioInterface returns the network interface of radio n.
func (s *simulator) radioInterface(n int) (*nl80211.Interface, error) {
	c, err := nl80211.New()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	all, err := c.Interfaces()
	if err != nil {
		return nil, err
	}
	for _, i := range all {
		if i.Name == fmt.Sprint("wlan", n) {
			return i, nil
		}
	}
	return nil, fmt.Errorf("no radio %d", n)
}

// waitForRadio waits until radio n has the given interface type and is on a channel.
func (s *simulator) waitForRadio(n int, kind nl80211.InterfaceType) error {
	for range 200 {
		if i, err := s.radioInterface(n); err == nil && i.Type == kind && i.Frequency > 0 {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return fmt.Errorf("radio %d is not open", n)
}

// scanSSIDs returns the SSIDs of the Wi-Fi networks that are in range of the simulated phone.
func (s *simulator) scanSSIDs() (names []string, err error) {
	r, _, err := wifi.OpenRadio(wifi.SupplicantConfig{}, nil) // any radio will do: all of them see the same networks
	if err != nil {
		return nil, err
	}
	seen, err := r.Scan(context.Background())
	for _, n := range seen {
		names = append(names, n.SSID)
	}
	return names, err
}

// connectPhone connects the simulated phone to the Wi-Fi network o.SSID and returns the phone's IP
// address.
func (s *simulator) connectPhone(o wifilab.Request) (string, error) {
	s.disconnectPhone()
	iface := fmt.Sprint("wlan", wifilab.PhoneRadioIndex)
	text := fmt.Sprintf("network={\n\tssid=\"%s\"\n\t%s\n}\n", o.SSID, o.Lines)
	if err := os.WriteFile("/run/phone.conf", []byte(text), 0o600); err != nil {
		return "", err
	}
	var err error
	if s.phoneSupplicant, err = subprocess.Start(nil, "/usr/sbin/wpa_supplicant", "-Dnl80211", "-i"+iface, "-c/run/phone.conf"); err != nil {
		return "", err
	}
	for range 8 { // joining is slow under emulation
		var ip string
		if ip, err = acquireDHCPLease(iface); err == nil {
			return ip, nil
		}
		time.Sleep(2 * time.Second)
	}
	return "", err
}

// acquireDHCPLease obtains an address by DHCP and assigns it to iface.
func acquireDHCPLease(iface string) (string, error) {
	c, err := nclient4.New(iface, nclient4.WithTimeout(3*time.Second), nclient4.WithRetry(2))
	if err != nil {
		return "", err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	l, err := c.Request(ctx, dhcpv4.WithRequestedOptions(dhcpv4.OptionRouter, dhcpv4.OptionDomainNameServer))
	if err != nil {
		return "", err
	}
	if len(l.ACK.DNS()) == 0 || len(l.ACK.Router()) == 0 {
		return "", errors.New("the DHCP lease lacks a router or name server")
	}
	return l.ACK.YourIPAddr.String(), errors.Join(ifaddr.Add(iface, l.ACK.YourIPAddr.String()+"/24"), ifaddr.SetDefaultRoute(iface, l.ACK.Router()[0], 0))
}

func (s *simulator) disconnectPhone() {
	if s.phoneSupplicant != nil {
		s.phoneSupplicant.Stop()
		s.phoneSupplicant = nil
	}
	ifaddr.ClearIPv4(fmt.Sprint("wlan", wifilab.PhoneRadioIndex))
}

// sendHTTPRequest sends the GET or POST request that o describes from the simulated phone, and stores the
// response in a.
func (s *simulator) sendHTTPRequest(o wifilab.Request, a *wifilab.Response) error {
	method, body := http.MethodGet, io.Reader(nil)
	if o.Do == "post" {
		form := url.Values{}
		for k, v := range o.Form {
			form.Set(k, v)
		}
		method, body = http.MethodPost, strings.NewReader(form.Encode())
	}
	req, err := http.NewRequest(method, o.URL, body)
	if err != nil {
		return err
	}
	if o.Do == "post" {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		req.Header.Set("Origin", "http://"+req.URL.Host)
	}
	return doHTTPRequest(s.httpClient, req, a)
}

func doHTTPRequest(c *http.Client, req *http.Request, a *wifilab.Response) error {
	resp, err := c.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, 256<<10))
	a.Code, a.Location, a.Text = resp.StatusCode, resp.Header.Get("Location"), string(b)
	return err
}

// killBoxProcess kills the box's processes that have the given name, to simulate a crash.
func killBoxProcess(name string) error {
	simulatorNS, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		return err
	}
	all, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		return err
	}
	killed := 0
	for _, dir := range all {
		comm, _ := os.ReadFile(dir + "/comm") // the process may have exited
		if ns, _ := os.Readlink(dir + "/ns/net"); strings.TrimSpace(string(comm)) != name || ns == simulatorNS {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil {
			return err
		}
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			return err
		}
		killed++
	}
	if killed == 0 {
		return fmt.Errorf("no %s runs at the box", name)
	}
	return nil
}

// fetchBoxLog fetches gokrazy's status page for one of the box's programs, which includes its log.
// Only the box's root user can reach that page.
func fetchBoxLog(program string, a *wifilab.Response) error {
	c := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", "/proc/1/root/run/gokrazy-http.sock")
	}}}
	req, err := http.NewRequest(http.MethodGet, "http://box/status?path="+url.QueryEscape(program), nil)
	if err != nil {
		return err
	}
	return doHTTPRequest(c, req, a)
}
