// Package publicname simulates a small internet inside one network namespace, for tests of a
// circle's public domain name. It provides a DNS server that accepts signed updates (Knot, from
// Debian's packages), an ACME certificate authority (Pebble, from Let's Encrypt), and the loopback
// addresses on which the boxes listen. It needs root.
package publicname

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// DNSZone is the zone that the DNS server serves, and CircleDomain is the domain name of a circle
// in that zone. DNSServerAddr and ACMEDirectoryURL are where the DNS server and the certificate
// authority listen. TSIGKeyName and TSIGKey authenticate DNS updates.
const (
	DNSZone          = "test"
	CircleDomain     = "hens.test"
	DNSServerAddr    = "127.0.0.53:53"
	TSIGKeyName      = "redhen"
	TSIGKey          = "cmVkaGVuIHJlZGhlbiByZWRoZW4gcmVkaGVuISEhISE=" // used only in tests
	ACMEDirectoryURL = "https://127.0.0.1:14000/dir"
)

// RerunInNamespace runs this program again in new network and mount namespaces, with the
// environment variable markerEnv set, and returns the result of that run. After [SetUpNamespace],
// the only DNS server there is [DNSServerAddr].
func RerunInNamespace(markerEnv string) error {
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env = append(os.Environ(), markerEnv+"=yes")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	return cmd.Run()
}

// SetUpNamespace brings up the loopback interface and points /etc/resolv.conf at [DNSServerAddr].
// It must be called inside the namespace.
func SetUpNamespace(dir string) error {
	resolv := filepath.Join(dir, "resolv.conf")
	host, _, err := net.SplitHostPort(DNSServerAddr)
	if err != nil {
		return err
	}
	if err := os.WriteFile(resolv, []byte("nameserver "+host+"\n"), 0o644); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"mount", "--make-rprivate", "/"},
		{"mount", "--bind", resolv, "/etc/resolv.conf"},
		{"ip", "link", "set", "lo", "up"},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w: %s", args, err, out)
		}
	}
	return nil
}

const knotConfigTemplate = `
server:
    listen: %[3]s@53
    rundir: "%[1]s"
    pidfile: "%[1]s/knot.pid"
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
log:
  - target: stderr
    any: info
database:
    storage: "%[1]s"
key:
  - id: redhen
    algorithm: hmac-sha256
    secret: %[2]s
acl:
  - id: updates
    key: redhen
    action: update
zone:
  - domain: "%[4]s"
    storage: "%[1]s"
    file: hens.zone
    acl: updates
    zonefile-sync: -1
    journal-content: all
    semantic-checks: off
`

const zoneFile = `$ORIGIN test.
$TTL 60
@ SOA ns.test. admin.test. 1 3600 600 86400 5
@ NS ns.test.
ns A 127.0.0.53
`

// StartDNSServer starts the DNS server and waits until it answers. The server runs until ctx is
// done.
func StartDNSServer(ctx context.Context, dir string) error {
	return ServeZone(ctx, dir, "127.0.0.53", DNSZone, zoneFile)
}

// ServeZone starts Knot on port 53 of an IP address, with one zone that has the given records, and
// waits until it answers. The server accepts updates signed with [TSIGKey], and runs until ctx is
// done.
func ServeZone(ctx context.Context, dir, ip, zone, records string) error {
	if err := os.WriteFile(filepath.Join(dir, "knot.conf"), fmt.Appendf(nil, knotConfigTemplate, dir, TSIGKey, ip, zone), 0o600); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "hens.zone"), []byte(records), 0o600); err != nil {
		return err
	}
	logFile, err := os.Create(filepath.Join(dir, "knot.log"))
	if err != nil {
		return err
	}
	defer logFile.Close()
	cmd := exec.CommandContext(ctx, "knotd", "-c", filepath.Join(dir, "knot.conf"))
	cmd.Stdout, cmd.Stderr = logFile, logFile
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	go cmd.Wait() // returns when ctx is done
	for range 200 {
		in, err := dns.Exchange(new(dns.Msg).SetQuestion(dns.Fqdn(zone), dns.TypeSOA), net.JoinHostPort(ip, "53"))
		if err == nil && len(in.Answer) > 0 {
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
	out, err := os.ReadFile(logFile.Name())
	return fmt.Errorf("the name server does not answer: %s %v", out, err)
}

// LookupIPv4 queries the DNS server for the IPv4 addresses of name.
func LookupIPv4(name string) (list []string, err error) {
	q := new(dns.Msg)
	q.SetQuestion(dns.Fqdn(name), dns.TypeA)
	in, err := dns.Exchange(q, DNSServerAddr)
	if err != nil {
		return nil, err
	}
	for _, rr := range in.Answer {
		if a, ok := rr.(*dns.A); ok {
			list = append(list, a.A.String())
		}
	}
	return list, nil
}

// AddDNSRecord adds a record to the zone, as the owner of a domain would.
func AddDNSRecord(record string) error { return AddZoneRecord(DNSServerAddr, DNSZone, record) }

// AddZoneRecord adds a record to a zone that [ServeZone] serves. The server is given as host:port.
func AddZoneRecord(server, zone, record string) error {
	rr, err := dns.NewRR(record)
	if err != nil {
		return err
	}
	msg := new(dns.Msg).SetUpdate(dns.Fqdn(zone))
	msg.Insert([]dns.RR{rr})
	msg.SetTsig(dns.Fqdn(TSIGKeyName), dns.HmacSHA256, 300, time.Now().Unix())
	in, _, err := (&dns.Client{TsigSecret: map[string]string{dns.Fqdn(TSIGKeyName): TSIGKey}}).Exchange(msg, server)
	if err == nil && in.Rcode != dns.RcodeSuccess {
		err = fmt.Errorf("add DNS record %s: %s", record, dns.RcodeToString[in.Rcode])
	}
	return err
}

// PebbleCA is a Pebble ACME certificate authority.
type PebbleCA struct {
	EndpointCertFile string              // PEM file for trusting the authority's own HTTPS endpoint
	RootCert         *x509.Certificate   // root of the certificates that the authority issues
	Chain            []*x509.Certificate // the intermediate certificate that signs issued ones, then RootCert
	LogFile          string              // log of all requests to the authority
	Handler          http.Handler        // serves the ACME API, with the directory at /dir
	logger           *log.Logger
	server           *http.Server
	pebbleDB         *db.MemoryStore
}

// CAAIdentity is the issuer domain by which CAA records name the certificate authority.
const CAAIdentity = "pebble.test"

// NewPebbleCA returns a certificate authority that does not listen. It looks up challenges at the
// resolver (host:port), and issues certificates that are valid for the given duration.
func NewPebbleCA(dir, resolver string, validity time.Duration) (*PebbleCA, error) {
	for k, v := range map[string]string{"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"} {
		if err := os.Setenv(k, v); err != nil {
			return nil, err
		}
	}
	logger := log.New(io.Discard, "", 0)
	if f, err := os.Create(filepath.Join(dir, "pebble.log")); err == nil {
		logger = log.New(f, "", log.LstdFlags)
	}
	store := db.NewMemoryStore()
	authority := ca.New(logger, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {Description: "short", ValidityPeriod: uint64(validity / time.Second)}})
	validator := va.New(logger, 80, 443, false, resolver, store)
	frontend := wfe.New(logger, store, validator, authority, []string{CAAIdentity}, false, false, 1, 1)
	p := &PebbleCA{Handler: withPaddedSerials(store, frontend.Handler()), logger: logger, RootCert: authority.GetRootCert(0).Cert}
	p.LogFile, p.pebbleDB = filepath.Join(dir, "pebble.log"), store
	p.Chain = []*x509.Certificate{authority.GetIntermediateCert(0).Cert, p.RootCert}
	return p, nil
}

// StartPebbleCA starts a certificate authority at [ACMEDirectoryURL]. The certificates that it
// issues are valid for the given duration.
func StartPebbleCA(dir string, validity time.Duration) (*PebbleCA, error) {
	p, err := NewPebbleCA(dir, DNSServerAddr, validity)
	if err != nil {
		return nil, err
	}
	cert, err := NewSelfSignedCert()
	if err != nil {
		return nil, err
	}
	p.EndpointCertFile = filepath.Join(dir, "authority.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]})
	if err := os.WriteFile(p.EndpointCertFile, text, 0o600); err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:14000")
	if err != nil {
		return nil, err
	}
	p.server = &http.Server{Handler: p.Handler, ErrorLog: p.logger}
	go p.server.Serve(tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{cert}})) // returns on Close
	return p, nil
}

// IsRevoked reports whether the authority has revoked the certificate.
func (p *PebbleCA) IsRevoked(c *x509.Certificate) bool {
	return p.pebbleDB.GetRevokedCertificateByDER(c.Raw) != nil
}

// Close stops a certificate authority that [StartPebbleCA] started.
func (p *PebbleCA) Close() { p.server.Close() }
