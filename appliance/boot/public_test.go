package boot

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/public/domain"
	"redhen/provision/pair"
)

// When the public listener is flooded with connections, the event log records that.
func TestEventLog_RecordsPublicListenerFlood(t *testing.T) {
	b := startBox(t, t.TempDir(), func(c *Config) { c.HTTPSAddr = "127.0.0.1:0" })
	b.createCircle(t)
	floodListener(t, b.core.Gateway.Addr())
	b.waitForEvent(t, "Mill Lane received too many connections from the internet and blocked at least 200 of them.")
}

// joinWithApproval joins an unclaimed box to the inviter's circle, and approves the join request on
// the inviter.
func (b *testBox) joinWithApproval(t *testing.T, inviter *testBox, place circle.BoxLocation, login string) {
	t.Helper()
	ticket, err := inviter.Circle().InviteBox(0)
	if err != nil {
		t.Fatal(err)
	}
	joinErr := make(chan error, 1)
	go func() {
		joinErr <- b.Circle().Join(t.Context(), ticket.Text(), place, circle.UserDetails{LoginName: login, Password: testPassword}, func(pair.JoinProgress) {})
	}()
	desk := inviter.Circle().Inviter()
	waitUntil(t, "a box asks to join", func() bool { return len(desk.PendingJoins()) == 1 })
	if err := desk.Approve(t.Context(), b.BoxInfo().ID); err != nil {
		t.Fatal(err)
	}
	if err := <-joinErr; err != nil {
		t.Fatal(err)
	}
}

// newExpiringCert returns a self-signed certificate for name and its key, in PEM. The certificate
// is in the last third of its lifetime, so it is due for renewal.
func newExpiringCert(t *testing.T, name string) (certificate, key []byte, roots *x509.CertPool) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	day := 24 * time.Hour
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotBefore: time.Now().Add(-80 * day), NotAfter: time.Now().Add(10 * day),
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalECPrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	roots = x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	return certificate, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}), roots
}

// A box that starts while partitioned serves its local copy of the certificate that another box
// obtained. It does so even if the certificate is due for renewal.
func TestPublicListener_ServesCertWhilePartitioned(t *testing.T) {
	t.Parallel()
	withHTTPS := func(c *Config) { c.HTTPSAddr = "127.0.0.1:0" }
	hen, dir := startBox(t, t.TempDir()), t.TempDir()
	hen.createCircle(t)
	duck := startBox(t, dir, withHTTPS)
	duck.joinWithApproval(t, hen, circle.BoxLocation{HouseName: "Oak Street", BoxName: "duck"}, "bert")
	// The certificate authority does not exist, so the box can serve only the certificate that the
	// test stores.
	err := hen.core.Gateway.SetPublicName(t.Context(), domain.Settings{Domain: "hens.test", DNSProvider: domain.ProviderManual, ACMEDirectoryURL: "https://127.0.0.1:1/dir"})
	if err != nil {
		t.Fatal(err)
	}
	certificate, key, roots := newExpiringCert(t, "hens.test")
	for ext, content := range map[string][]byte{"crt": certificate, "key": key, "json": []byte(`{"sans":["hens.test"]}`)} {
		if err := hen.core.Vault.Put(t.Context(), "certs/certificates/127.0.0.1-1-dir/hens.test/hens.test."+ext, content); err != nil {
			t.Fatal(err)
		}
	}
	waitUntil(t, "the certificate comes to the other box", func() bool { return duck.core.Gateway.CertManager.HasValidCert("hens.test") })
	duck.stop(t)
	hen.stop(t)
	duck = startBox(t, dir, withHTTPS)
	var served *tls.Conn
	waitUntil(t, "an answer", func() bool {
		served, err = tls.Dial("tcp", duck.core.Gateway.Addr(), &tls.Config{ServerName: "hens.test", RootCAs: roots})
		return err == nil
	})
	served.Close()
	if duck.core.Gateway.CircleLeader(t.Context()) != "" {
		t.Error("the box is not apart")
	}
}
