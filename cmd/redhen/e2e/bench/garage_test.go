//go:build bench

package bench

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/appliance/feature/buckets/s3/s3test"
)

// garageConfig makes Garage as durable as redhen: it keeps three copies and flushes every write.
const garageConfig = `metadata_dir = "%[1]s/meta"
data_dir = "%[1]s/data"
replication_factor = 3
metadata_fsync = true
data_fsync = true
rpc_bind_addr = "%[2]s:3901"
rpc_public_addr = "%[2]s:3901"
rpc_secret = "%[4]s"

[s3_api]
api_bind_addr = "%[3]s:3900"
s3_region = "%[5]s"
`

// garageNode is a Garage server in one house.
type garageNode struct {
	houseNamespace
	configPath string
}

// run repeats a command of Garage's command line until it succeeds, and returns its output.
func (g garageNode) run(t *testing.T, args ...string) string {
	t.Helper()
	var out []byte
	eventually(t, func() (err error) {
		var log strings.Builder
		cmd := exec.Command("ip", append([]string{"netns", "exec", g.name, "garage", "-c", g.configPath}, args...)...)
		cmd.Stderr = &log
		if out, err = cmd.Output(); err != nil {
			return fmt.Errorf("garage %s: %w: %s", args, err, log.String())
		}
		return nil
	})
	return strings.TrimSpace(string(out))
}

// newGarageBucket starts Garage with one zone in each of three houses. It returns a client for an
// empty bucket at the first house.
func newGarageBucket(t *testing.T) s3Client {
	keyID, secret := "GK"+strings.Repeat("1", 24), strings.Repeat("2", 64)
	var nodes []garageNode
	for i, h := range newTestNetwork(t, 3).houses {
		dir := t.TempDir()
		g := garageNode{h, filepath.Join(dir, "garage.toml")}
		must(t, os.WriteFile(g.configPath, fmt.Appendf(nil, garageConfig, dir, h.publicAddr, h.lanAddr, secret, s3test.Region), 0o600))
		h.startProgram(t, "garage", "-c", g.configPath, "server")
		nodes = append(nodes, g)
		address := g.run(t, "node", "id", "--quiet")
		for _, earlier := range nodes[:i] {
			earlier.run(t, "node", "connect", address)
		}
		nodes[0].run(t, "layout", "assign", "--zone", h.name, "--capacity", "10G", address[:16])
	}
	g := nodes[0]
	g.run(t, "layout", "apply", "--version", "1")
	g.run(t, "bucket", "create", benchBucket)
	g.run(t, "key", "import", "--yes", keyID, secret)
	g.run(t, "bucket", "allow", "--read", "--write", "--key", keyID, benchBucket)
	c := s3Client{"http://" + g.lanAddr + ":3900/" + benchBucket, keyID, secret, newHTTPClient()}
	eventually(t, func() error { return c.get("?list-type=2", io.Discard) })
	return c
}
