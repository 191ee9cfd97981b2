//go:build night

package remote

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"redhen/cmd/redhen/e2e/publicname"
)

// The simulated root zone points the default services of a box at the test's own server.
const (
	caHostName       = "acme-v02.api.letsencrypt.org"
	searchHostName   = "api.certspotter.com"
	trustedRootsFile = "/etc/ssl/certs/ca-certificates.crt"
)

// authority is Pebble with the two things that Pebble lacks: a CAA check, and a searchable
// Certificate Transparency log.
type authority struct {
	*publicname.PebbleCA
	n *internet

	mu        sync.Mutex
	issuances []issuance
	lastRead  int // the highest ID that a search has returned
}

// issuance is an entry of Cert Spotter's API (https://sslmate.com/help/reference/ct_search_api_v1).
type issuance struct {
	ID        int       `json:"id,string"`
	KeyHash   string    `json:"pubkey_sha256"`
	DNSNames  []string  `json:"dns_names"`
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
}

func (n *internet) startAuthority(certLifetime time.Duration) *authority {
	n.Setenv("PEBBLE_AUTHZREUSE", "0") // renewals must pass the DNS challenge again
	pebble, err := publicname.NewPebbleCA(filepath.Join(logDir, n.Name()), caResolverIP+":53", certLifetime)
	n.must(err)
	a := &authority{PebbleCA: pebble, n: n}
	mux := http.NewServeMux()
	mux.Handle("/", a.Handler)
	mux.HandleFunc("/directory", func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = "/dir"
		a.Handler.ServeHTTP(w, r)
	})
	mux.HandleFunc("/finalize-order/", a.finalizeOrder)
	mux.HandleFunc("/v1/issuances", a.search)
	mux.HandleFunc("/mirror/{name}/v1/issuances", a.search)
	mux.Handle("/update", &n.duckDNS)
	cert, err := publicname.NewSelfSignedCert(caHostName, searchHostName, duckDNSHostName)
	n.must(err)
	listener, err := tls.Listen("tcp", webServicesIP+":443", &tls.Config{Certificates: []tls.Certificate{cert}})
	n.must(err)
	server := &http.Server{Handler: mux}
	go server.Serve(listener) // returns on Close
	n.Cleanup(func() { server.Close() })
	n.installRoots(a.RootCert.Raw, cert.Certificate[0])
	return a
}

// installRoots makes Go, OpenSSL and Firefox trust the authority's root, and Go and curl the
// certificate of its API.
func (n *internet) installRoots(rootDER, apiDER []byte) {
	encode := func(der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	root := n.writeFile("/etc/ssl/certs/pebble.pem", encode(rootDER))
	n.Setenv("SSL_CERT_DIR", filepath.Dir(root))
	n.shell("openssl rehash %s", filepath.Dir(root))
	n.Setenv("SSL_CERT_FILE", n.writeFile(trustedRootsFile, encode(rootDER)+encode(apiDER)))
	n.writeFile("/etc/firefox/policies/policies.json", fmt.Sprintf(`{"policies": {"Certificates": {"Install": [%q]}}}`, root))
}

// finalizeOrder passes an order to Pebble if CAA permits it, and fails the test otherwise. A lookup that
// times out fails only the order, because a resolver can wait that long for a relay that is off.
func (a *authority) finalizeOrder(w http.ResponseWriter, r *http.Request) {
	var body bytes.Buffer
	account, csr, err := parseFinalizeRequest(io.TeeReader(r.Body, &body))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for _, name := range csr.DNSNames {
		if err := checkCAA(name, account); err != nil {
			a.n.Logf("the certificate authority refuses an order: %v", err)
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				a.n.Fail()
			}
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
	}
	a.logIssuance(csr.RawSubjectPublicKeyInfo, csr.DNSNames...)
	r.Body = io.NopCloser(io.MultiReader(&body, r.Body))
	a.Handler.ServeHTTP(w, r)
}

// parseFinalizeRequest returns the account URL and the certificate request (RFC 8555, section 7.4).
func parseFinalizeRequest(body io.Reader) (account string, csr *x509.CertificateRequest, err error) {
	var jws struct{ Protected, Payload string }
	if err := json.NewDecoder(body).Decode(&jws); err != nil {
		return "", nil, err
	}
	var fields struct{ KID, CSR string }
	for _, part := range []string{jws.Protected, jws.Payload} {
		if err := json.NewDecoder(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(part))).Decode(&fields); err != nil {
			return "", nil, err
		}
	}
	der, err := base64.RawURLEncoding.DecodeString(fields.CSR)
	if err == nil {
		csr, err = x509.ParseCertificateRequest(der)
	}
	return fields.KID, csr, err
}

var errForbiddenByCAA = errors.New("forbidden by CAA")

// checkCAA returns nil if an ACME account may get a certificate for name. The closest ancestor with
// CAA records decides (RFC 8659, sections 3 and 4.3).
func checkCAA(name, account string) error {
	owner, isWildcard := strings.CutPrefix(name, "*.")
	values := map[string][]string{}
	for ; owner != "" && len(values) == 0; _, owner, _ = strings.Cut(owner, ".") {
		records, err := lookup(caResolverIP, owner, dns.TypeCAA)
		if err != nil {
			return err
		}
		for _, r := range records {
			caa := r.(*dns.CAA)
			values[caa.Tag] = append(values[caa.Tag], caa.Value)
		}
	}
	relevant := values["issue"]
	if isWildcard && len(values["issuewild"]) > 0 {
		relevant = values["issuewild"]
	}
	if len(relevant) == 0 || slices.ContainsFunc(relevant, func(value string) bool { return permitsAccount(value, account) }) {
		return nil
	}
	return fmt.Errorf("%s for %s: %w %q", name, account, errForbiddenByCAA, relevant)
}

// permitsAccount evaluates one issue value with its accounturi parameter (RFC 8657, section 3).
func permitsAccount(value, account string) bool {
	parts := strings.Split(value, ";")
	for _, parameter := range parts[1:] {
		if uri, ok := strings.CutPrefix(strings.TrimSpace(parameter), "accounturi="); ok && uri != account {
			return false
		}
	}
	return strings.TrimSpace(parts[0]) == publicname.CAAIdentity
}

// waitForCAA waits until CAA denies other accounts a certificate for each name.
func (n *internet) waitForCAA(names ...string) {
	n.Helper()
	for _, name := range names {
		n.waitFor("CAA records that protect "+name, func() error {
			if err := checkCAA(name, "https://"+caHostName+"/my-account/stranger"); !errors.Is(err, errForbiddenByCAA) {
				return fmt.Errorf("the check for another account returned %v", err)
			}
			return nil
		})
	}
}

// logIssuance adds a certificate to the Certificate Transparency log.
func (a *authority) logIssuance(publicKey []byte, names ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.issuances = append(a.issuances, issuance{
		ID: len(a.issuances) + 1, KeyHash: fmt.Sprintf("%x", sha256.Sum256(publicKey)), DNSNames: names,
		NotBefore: time.Now(), NotAfter: time.Now().Add(24 * time.Hour),
	})
}

// logProgress returns the length of the log, and how far searches have read it.
func (a *authority) logProgress() (length, read int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.issuances), a.lastRead
}

// search implements the parameters domain, include_subdomains, match_wildcards and after of Cert
// Spotter's API.
func (a *authority) search(w http.ResponseWriter, r *http.Request) {
	wanted := r.FormValue("domain")
	_, parent, _ := strings.Cut(wanted, ".")
	after, _ := strconv.Atoi(r.FormValue("after")) // absent on the first page
	matches := func(name string) bool {
		return name == wanted ||
			r.FormValue("include_subdomains") == "true" && strings.HasSuffix(name, "."+wanted) ||
			r.FormValue("match_wildcards") == "true" && name == "*."+parent
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	found := []issuance{}
	for _, entry := range a.issuances {
		if entry.ID > after && slices.ContainsFunc(entry.DNSNames, matches) {
			found, a.lastRead = append(found, entry), max(a.lastRead, entry.ID)
		}
	}
	json.NewEncoder(w).Encode(found)
}
