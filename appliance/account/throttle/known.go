package throttle

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"redhen/provision/atomicfile"
)

const (
	maxKnown  = 1024
	knownSize = 16 // bytes of the hash of a secret's name and an address
)

// known are the addresses at which somebody knew a secret. Their file is hashes in a row, and
// needs no checksum: one that is damaged is nobody's, and the others hold.
type known struct {
	file string
	log  *slog.Logger

	mu   sync.Mutex // guards list, and is held while the file is written
	list []string   // the one used last at the end
}

func openKnown(file string, log *slog.Logger) *known {
	k := &known{file: file, log: log}
	if file == "" {
		return k
	}
	b, err := atomicfile.Kept(file, maxKnown*knownSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("addresses of earlier log-ins", "err", err)
	}
	for ; len(b) >= knownSize; b = b[knownSize:] {
		k.list = append(k.list, string(b[:knownSize]))
	}
	return k
}

func (t Try) hash() string {
	at := t.address()
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %t %s", at.network, at.foreign, t.Secret))
	return string(sum[:knownSize])
}

func (k *known) has(t Try) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Contains(k.list, t.hash())
}

// add writes the file only for an address that is new.
func (k *known) add(t Try) {
	if !t.From.IsValid() {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	hash := t.hash()
	if i := slices.Index(k.list, hash); i >= 0 {
		k.list = append(slices.Delete(k.list, i, i+1), hash)
		return
	}
	k.list = append(k.list[max(0, len(k.list)+1-maxKnown):], hash)
	if k.file == "" {
		return
	}
	if err := atomicfile.Keep(k.file, []byte(strings.Join(k.list, ""))); err != nil {
		k.log.Warn("addresses of earlier log-ins", "err", err)
	}
}
