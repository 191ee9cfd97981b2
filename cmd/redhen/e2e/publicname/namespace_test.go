//go:build night

package publicname

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/miekg/dns"
)

// DNSZone is the zone that the DNS server serves, and CircleDomain is the domain name of a circle
// in that zone. DNSServerAddr and ACMEDirectoryURL are where the DNS server and the certificate
// authority listen.
const (
	DNSZone          = "test"
	CircleDomain     = "hens.test"
	DNSServerAddr    = "127.0.0.53:53"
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
