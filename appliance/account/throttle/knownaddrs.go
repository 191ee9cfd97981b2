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
	maxKnownAddrs     = 1024
	knownAddrHashSize = 16 // bytes of the hash of a secret's name and an address
)

// knownAddrSet are the addresses at which somebody knew a secret. Their file is hashes in a row, and
// needs no checksum: one that is damaged is nobody's, and the others hold.
type knownAddrSet struct {
	file string
	log  *slog.Logger

	mu     sync.Mutex // guards list, and is held while the file is written
	hashes []string   // the one used last at the end
}

func loadKnownAddrs(file string, log *slog.Logger) *knownAddrSet {
	k := &knownAddrSet{file: file, log: log}
	if file == "" {
		return k
	}
	b, err := atomicfile.ReadWithBackup(file, maxKnownAddrs*knownAddrHashSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("addresses of earlier log-ins", "err", err)
	}
	for ; len(b) >= knownAddrHashSize; b = b[knownAddrHashSize:] {
		k.hashes = append(k.hashes, string(b[:knownAddrHashSize]))
	}
	return k
}

func (t Attempt) knownAddrHash() string {
	key := t.addressKey()
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %t %s", key.network, key.isRemotePrivate, t.SecretName))
	return string(sum[:knownAddrHashSize])
}

func (k *knownAddrSet) contains(t Attempt) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Contains(k.hashes, t.knownAddrHash())
}

// add writes the file only for an address that is new.
func (k *knownAddrSet) add(t Attempt) {
	if !t.ClientAddr.IsValid() {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	hash := t.knownAddrHash()
	if i := slices.Index(k.hashes, hash); i >= 0 {
		k.hashes = append(slices.Delete(k.hashes, i, i+1), hash)
		return
	}
	k.hashes = append(k.hashes[max(0, len(k.hashes)+1-maxKnownAddrs):], hash)
	if k.file == "" {
		return
	}
	if err := atomicfile.WriteWithBackup(k.file, []byte(strings.Join(k.hashes, ""))); err != nil {
		k.log.Warn("addresses of earlier log-ins", "err", err)
	}
}
