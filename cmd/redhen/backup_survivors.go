package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync"

	"redhen/appliance/feature/backups"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
)

// warnOfSurvivor looks for the boxes of a circle that is about to be restored, and prints the result.
// It never stops the restore, because scripts rely on the exit code.
func (a *app) warnOfSurvivor(ctx context.Context, c *rebuild.Circle) {
	fmt.Fprintln(a.stderr, "Looking for those boxes …")
	survivors, err := findFirstSurvivor(ctx, c, survivorDirectories(a.stateDir, c.IPFSChoice()))
	switch {
	case err != nil:
		fmt.Fprintf(a.stderr, "Cannot look for them: %v.\n", err)
	case len(survivors) == 0:
		fmt.Fprintln(a.stderr, "None has answered. That does not prove that they are gone.")
	default:
		tr := i18n.English()
		fmt.Fprintln(a.stderr, "Warning:", tr.Translate("rebuild.online.text", "houses", c.DescribeHouses(tr, survivors)))
		fmt.Fprintln(a.stderr, "Press Ctrl-C now and use redhen join instead, unless that box was stolen or has left the circle.")
	}
}

// survivorDirectories returns the options for the search. It uses the IPFS directory unless the blank
// box or the box that made the backup has turned that off. The Mainline directory is of no use here.
func survivorDirectories(stateDir string, ofBackup rebuild.IPFSChoice) p2p.DirectoryOptions {
	own := backups.ReadIPFSChoice(stateDir, slog.New(slog.DiscardHandler))
	return ofBackup.Restrict(own.Restrict(p2p.DirectoryOptions{DisableMainline: true}))
}

// findFirstSurvivor probes the boxes of c from a temporary host, until one answers or the time is up.
func findFirstSurvivor(ctx context.Context, c *rebuild.Circle, directories p2p.DirectoryOptions) (survivors []roster.Box, _ error) {
	key, err := ident.NewKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	host, err := p2p.New(p2p.Config{
		Key:               key,
		EnableMDNS:        true,
		EnableDHTFallback: !directories.DisableIPFS,
		Directories:       directories,
		Logger:            slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	defer host.Close()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running.Go(func() { host.Run(ctx) })
	var first sync.Once
	c.FindSurvivors(ctx, host.Probe, func(box roster.Box) {
		first.Do(func() { survivors = []roster.Box{box} })
		cancel()
	})
	return survivors, nil
}
