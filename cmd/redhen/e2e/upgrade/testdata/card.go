// Card is built within the tree of the first release, which takes updates only on a card. It runs
// that box with a folder for a card, and ends well once it has installed a friend's release.
//
//	card STATE PORT FOLDER KEY
package main

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"log"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"redhen/appliance"
	"redhen/appliance/update"
	"redhen/images/layout"
	"redhen/images/slot"
)

func main() {
	if err := run(os.Args[1], os.Args[2], os.Args[3], os.Args[4]); !errors.Is(err, update.ErrRestart) {
		log.Fatal("no release was installed: ", err)
	}
}

func run(state, port, card, key string) error {
	p2p, badPort := strconv.Atoi(port)
	trusted, badKey := hex.DecodeString(key)
	entries, root := filepath.Join(card, layout.EntriesDir), filepath.Join(card, "root")
	err := errors.Join(badPort, badKey, os.MkdirAll(entries, 0o755), os.WriteFile(root, nil, 0o644),
		os.WriteFile(filepath.Join(entries, "redhen-a.conf"), []byte("title redhen\nversion 1\n"), 0o644))
	if err != nil {
		return err
	}
	box, err := appliance.Open(appliance.Config{
		Dir: state, P2P: p2p, Listen: netip.MustParseAddr("127.0.0.1"), Logger: slog.Default(),
		Canary: time.Millisecond, LookForUpdates: time.Second,
		Update: &update.Config{
			Loader: slot.NewUEFI(card, layout.A), Boot: card, Root: func(layout.Slot) string { return root },
			Running: layout.About{Board: layout.AMD64, Release: "0.1", Number: 1, Level: 1}, Keys: []ed25519.PublicKey{trusted},
		},
	})
	if err != nil {
		return err
	}
	ctx, end := context.WithTimeout(context.Background(), 3*time.Minute)
	defer end()
	return box.Run(ctx)
}
