//go:build night

package publicname

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// s3Key has the JSON fields of "redhen bucket key" that scripts rely on.
type s3Key struct {
	ID     string `json:"access_key_id"`
	Secret string `json:"secret_access_key"`
}

// bucketCommand runs a subcommand of "redhen bucket" as Mia and returns its JSON output.
func (te *testEnv) bucketCommand(args ...string) []byte {
	te.t.Helper()
	out, err := boxproc.RunCommand(te.t.Context(), os.Getenv(boxproc.ProgramEnvVar), te.boxes["gate"].StateDir, "", append(append([]string{"bucket"}, args...), "--as", "mia")...)
	if err != nil {
		te.t.Fatal(err)
	}
	return out
}

func (te *testEnv) newS3Key(args ...string) (key s3Key) {
	te.t.Helper()
	if err := json.Unmarshal(te.bucketCommand(append([]string{"key"}, args...)...), &key); err != nil || key.Secret == "" {
		te.t.Fatalf("the new key is %+v: %v", key, err)
	}
	return key
}

// s3Machine is a home directory in which S3 clients are configured for one endpoint and key. The
// clients inherit no credentials or proxies, and the test's network namespace has no route out.
type s3Machine struct {
	t             *testing.T
	dir, endpoint string
	env           []string
}

func (te *testEnv) newS3Machine(t *testing.T, endpoint string, key s3Key) *s3Machine {
	endpoint = strings.TrimSuffix(endpoint, ":80") // the AWS SDK signs the host without its default port
	m := &s3Machine{t: t, dir: t.TempDir(), endpoint: endpoint}
	scheme, host, _ := strings.Cut(endpoint, "://")
	rootCA := m.write("ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: te.pebble.RootCert.Raw}))
	m.write(".s3cfg", fmt.Appendf(nil, "[default]\nhost_base = %s\nhost_bucket = %[1]s\nuse_https = %t\nca_certs_file = %s\n", host, scheme == "https", rootCA))
	m.write(".aws/config", []byte("[default]\ns3 =\n  signature_version = s3v4\n")) // otherwise aws may presign with Signature V2
	m.env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + m.dir, "LC_ALL=C.UTF-8", "SSL_CERT_FILE=" + rootCA,
		"AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=" + key.ID, "AWS_SECRET_ACCESS_KEY=" + key.Secret, "AWS_DEFAULT_REGION=us-east-1",
		"RCLONE_CONFIG_BOX_TYPE=s3", "RCLONE_CONFIG_BOX_PROVIDER=Other", "RCLONE_CONFIG_BOX_ENV_AUTH=true", "RCLONE_CONFIG_BOX_ENDPOINT=" + endpoint,
		"RCLONE_RETRIES=1", "RCLONE_LOW_LEVEL_RETRIES=1",
		"MC_HOST_box=" + scheme + "://" + key.ID + ":" + key.Secret + "@" + host,
		"RESTIC_PASSWORD=" + password,
	}
	return m
}

func (m *s3Machine) write(name string, content []byte) (path string) {
	m.t.Helper()
	path = filepath.Join(m.dir, name)
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = os.WriteFile(path, content, 0o600)
	}
	if err != nil {
		m.t.Fatal(err)
	}
	return path
}

func incompressibleBytes(seed byte, size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// writeSampleFiles fills the folder "in". Its largest file makes every client use multipart upload.
func (m *s3Machine) writeSampleFiles() {
	m.write("in/empty", nil)
	m.write("in/Grüße/a b+c&d=%41.txt", []byte("The name needs escaping.\n"))
	m.write("in/large", incompressibleBytes(0, 17<<20+1))
}

// try runs a program and returns its standard output. An error includes the standard error.
func (m *s3Machine) try(program string, args ...string) (string, error) {
	m.t.Helper()
	if program == "aws" {
		args = append([]string{"--endpoint-url", m.endpoint, "--ca-bundle", "ca.pem", "--output", "text"}, args...)
	}
	ctx, cancel := context.WithTimeout(m.t.Context(), defaultTimeout)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, testtier.RequireTool(m.t, program), args...)
	cmd.Dir, cmd.Env, cmd.Stderr = m.dir, m.env, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %q: %w\n%s\n%s", program, args, err, boxproc.LastLines(string(out), 10), &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func (m *s3Machine) run(program string, args ...string) string {
	m.t.Helper()
	out, err := m.try(program, args...)
	if err != nil {
		m.t.Fatal(err)
	}
	return out
}

// mustFail runs a program and requires that it fails with a message that contains want.
func (m *s3Machine) mustFail(want, program string, args ...string) {
	m.t.Helper()
	if _, err := m.try(program, args...); err == nil || !strings.Contains(err.Error(), want) {
		m.t.Fatalf("%s %q: got %v, want an error with %q", program, args, err, want)
	}
}
