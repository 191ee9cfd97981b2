//go:build e2e

package hosted

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/board/container/containertest"
	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/publicname"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

const (
	// publicIP is the address of the DNS server, the certificate authority and all visitors.
	publicIP   = "8.1.0.1"
	nameServer = publicIP + ":53"
	// homeIP is the address of the keepers' phones and of the registry. It is private, so every box
	// takes it for a part of its home network.
	homeIP       = "192.168.0.2"
	registryAddr = homeIP + ":5000"

	// Nobody can name another certificate authority at a flashed box, so the test's own has the name
	// of the default one. The name is in the test's own /etc/hosts.
	zone         = "example.org"
	caHostName   = "acme-v02.api.letsencrypt.org"
	circleDomain = "hens." + zone

	// imageDirEnv names a directory in which the boxes' images, and the certificate that they trust,
	// stay for later runs on the same day.
	imageDirEnv = "REDHEN_IMAGE_DIR"

	issuer = "https://" + circleDomain
)

func TestMain(m *testing.M) { os.Exit(boxproc.RunTestsWithRedhenBinary(m.Run)) }

var must = testkit.Must

// internet is the test's own network namespace, which routes between the houses.
type internet struct {
	t            *testing.T
	timeout      time.Duration // of every wait
	ca           *publicname.PebbleCA
	registry     *imagetest.Registry
	stopRegistry func() error
}

// withInternet calls test in a child process with its own namespaces.
func withInternet(t *testing.T, test func(*internet)) {
	for _, tool := range []string{"knotd", "ip", "nft", "crun"} {
		testtier.RequireTool(t, tool)
	}
	if !containertest.Enter(t) {
		return
	}
	n := &internet{t: t, timeout: 5 * time.Minute, registry: imagetest.NewRegistry(t, nil)}
	n.run("ip addr add "+publicIP+"/32 dev lo", "ip addr add "+homeIP+"/32 dev lo")
	must(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0))
	records := "$TTL 60\n@ SOA ns admin 1 3600 600 86400 5\n@ NS ns\nns A " + publicIP + "\n"
	must(t, publicname.ServeZone(t.Context(), t.TempDir(), publicIP, zone, records))
	n.run("mount --bind "+n.writeFile("nameserver "+publicIP+"\n")+" /etc/resolv.conf",
		"mount --bind "+n.writeFile("127.0.0.1 localhost\n"+publicIP+" "+caHostName+"\n")+" /etc/hosts")
	n.startCA()
	n.stopRegistry = n.serve(registryAddr, n.registry.Handler, nil)
	test(n)
}

func (n *internet) startCA() {
	var err error
	n.ca, err = publicname.NewPebbleCA(n.t.TempDir(), nameServer, 90*24*time.Hour)
	must(n.t, err)
	cert := caServerCert(n.t)
	n.t.Setenv("SSL_CERT_FILE", n.writeFile(encodeCert(cert.Certificate[0])))
	n.serve(publicIP+":443", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/directory" {
			r.URL.Path = "/dir"
		}
		n.ca.Handler.ServeHTTP(w, r)
	}), &tls.Config{Certificates: []tls.Certificate{cert}})
}

// caServerCert returns the certificate of the authority's own API.
func caServerCert(t *testing.T) tls.Certificate {
	path := filepath.Join(cmp.Or(os.Getenv(imageDirEnv), t.TempDir()), "ca.pem")
	if cert, err := tls.LoadX509KeyPair(path, path); err == nil {
		return cert
	}
	cert, err := publicname.NewSelfSignedCert(caHostName)
	must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	must(t, err)
	must(t, os.WriteFile(path, append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), encodeCert(cert.Certificate[0])...), 0o600))
	return cert
}

func (n *internet) writeFile(content string) (path string) {
	path = filepath.Join(n.t.TempDir(), "file")
	must(n.t, os.WriteFile(path, []byte(content), 0o644))
	return path
}

func encodeCert(der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// serve serves HTTP, or HTTPS if config is not nil, until the test ends or stop is called.
func (n *internet) serve(addr string, h http.Handler, config *tls.Config) (stop func() error) {
	l, err := net.Listen("tcp", addr)
	must(n.t, err)
	if config != nil {
		l = tls.NewListener(l, config)
	}
	server := &http.Server{Handler: h}
	go server.Serve(l) // returns on Close
	n.t.Cleanup(func() { server.Close() })
	return server.Close
}

// run runs commands whose arguments contain no spaces.
func (n *internet) run(commands ...string) {
	n.t.Helper()
	for _, c := range commands {
		args := strings.Fields(c)
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			n.t.Fatalf("%s: %v: %s", c, err, out)
		}
	}
}

// push stores an image in the registry, and returns the name under which boxes pull it.
func (n *internet) push(nameAndTag string, images ...imagetest.Image) string {
	n.registry.Push(n.t, nameAndTag, images...)
	return registryAddr + "/" + nameAndTag
}

// trustLayer returns a layer that makes a program trust the circle's certificates.
func (n *internet) trustLayer() []byte {
	return imagetest.Files(n.t, map[string]string{"etc/ssl/certs/ca-certificates.crt": encodeCert(n.ca.RootCert.Raw)})
}

// await polls until try returns nil, and logs how long that took.
func (n *internet) await(what string, try func() error) {
	n.t.Helper()
	var lastLog time.Time
	var lastBeginning string
	took := testkit.Eventually(n.t, n.timeout, 500*time.Millisecond, func() error {
		err := try()
		// A new kind of error is logged at once, because a page shows a failed installation only once.
		beginning := fmt.Sprintf("%.40v", err)
		if err != nil && (beginning != lastBeginning || time.Since(lastLog) > 30*time.Second) {
			lastLog, lastBeginning = time.Now(), beginning
			n.t.Logf("waiting until %s: %.1000v", what, err)
		}
		return err
	})
	n.t.Logf("%s %s: after %.0f s", time.Now().Format(time.TimeOnly), what, took.Seconds())
}

// browser is a browser whose requests may fail without ending the test.
type browser struct{ *pagetest.Browser }

// newBrowser returns a browser without cookies whose connections come from ip.
func (n *internet) newBrowser(ip, host string) browser {
	roots := x509.NewCertPool()
	roots.AddCert(n.ca.RootCert)
	jar, _ := cookiejar.New(nil) // never fails
	// The dialer divides its timeout among the addresses of a name.
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}, Timeout: 6 * time.Second}
	transport := &http.Transport{DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	return browser{&pagetest.Browser{T: n.t, Host: host, Header: http.Header{}, Client: http.Client{Jar: jar, Transport: transport, Timeout: n.timeout}}}
}

// newVisitor returns a browser on the internet.
func (n *internet) newVisitor() browser {
	b := n.newBrowser(publicIP, circleDomain)
	b.Header.Set("Origin", issuer)
	b.Client.Timeout = 30 * time.Second
	return b
}

// try returns the body of a response, or an error unless its status says success.
func (b browser) try(method, target, body string, header ...string) (string, error) {
	resp, err := b.SendRaw(b.T.Context(), method, target, strings.NewReader(body), header...)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		return "", fmt.Errorf("%s %s: %s: %.500s", method, target, resp.Status, pagetest.Response{Body: string(text)}.Text())
	}
	return string(text), err
}

// tryForm submits a form that is encoded as a query.
func (b browser) tryForm(target, form string) error {
	_, err := b.try("POST", target, form, "Content-Type", "application/x-www-form-urlencoded")
	return err
}

// shows returns a function that loads a page, and returns an error unless it has the text.
func (b browser) shows(target, text string) func() error {
	return func() error {
		body, err := b.try("GET", target, "")
		if p := (pagetest.Response{Body: body}); err == nil && !p.HasText(text) {
			return fmt.Errorf("%s does not show %q: %.2000s", target, text, p.Text())
		}
		return err
	}
}
