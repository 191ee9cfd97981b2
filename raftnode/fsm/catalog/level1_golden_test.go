//go:build !race || long

package catalog

import (
	"crypto/sha256"
	"encoding/hex"
	"testing"

	"redhen/raftnode/storage/kv"
)

// Until a space is upgraded, its writes, outcomes and states must match those of release 68d5f35
// byte for byte. The expected checksum is what this file and history_test.go produce in that
// release. If you change the generated histories, run them in that release to get the new checksum.
func TestLevel1_MatchesReleasedFormat(t *testing.T) {
	sum := sha256.New()
	for seed := range uint64(12) {
		state := kv.NewLayer(kv.EmptyReader{})
		for i, w := range randomHistory(t, seed, 150, []int64{1000, millisPerDay / 4, 3 * millisPerDay}[seed%3]) {
			w.DependsOn = nil // each box chooses its own dependencies
			out, err := Apply(state, uint64(i+1), w, nil)
			if err != nil {
				t.Fatal(err)
			}
			sum.Write(encode([]any{w, out, kv.HashState(state)}))
		}
	}
	const want = "e3e6d87f94bdfc274c8f5cb57c35aa2f694d29d61e3ec1cef3a42bcf82e7e9db"
	if got := hex.EncodeToString(sum.Sum(nil)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
