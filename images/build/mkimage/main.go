// Command mkimage makes redhen's images. It is run from the folder of go.mod, by make.
package main

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"redhen/images/build"
	"redhen/images/build/debian"
	"redhen/images/layout"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "mkimage:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	c, boards, err := order(ctx, args, stderr)
	if err != nil {
		return err
	}
	for _, name := range boards {
		begin := time.Now()
		c.Board = layout.Board(name)
		r, err := build.Bake(ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, l := range r.Lines {
			fmt.Fprintln(stdout, l)
		}
		fmt.Fprintf(stdout, "%s, release %s (%d): made in %.0f s\n", name, r.Release, r.Number, time.Since(begin).Seconds())
	}
	for _, l := range reminders(c) {
		fmt.Fprintln(stdout, l)
	}
	return nil
}

// reminders are what else would be found out when people have what was made.
func reminders(c build.Config) (lines []string) {
	if c.Key == nil && len(c.Trust) == 0 {
		lines = append(lines, "Boxes with these images can never be updated, since no key is in them: make release KEY=file signs, make image TRUST=file has them take what is signed.")
	}
	if c.Key != nil && c.Address == "" {
		lines = append(lines, "The manifest for Raspberry Pi Imager finds the image on this computer alone: make release URL=https://… names the folder where people get it.")
	}
	return lines
}

// order reads what is to be made.
func order(ctx context.Context, args []string, stderr io.Writer) (c build.Config, boards []string, err error) {
	c.Module = "."
	flags := flag.NewFlagSet("mkimage", flag.ContinueOnError)
	flags.SetOutput(stderr)
	names := flags.String("boards", "vm-amd64,box-arm64", "what to make, with commas")
	flags.StringVar(&c.Out, "out", "out", "folder for what is made")
	flags.StringVar(&c.Release, "release", "", "name of the release (default: of the last commit)")
	flags.StringVar(&c.Address, "url", "", "address of the folder where people will get what is made")
	flags.Func("key", "file with the private key that signs, PKCS #8 in PEM", func(path string) (err error) {
		c.Key, err = readKey(path)
		return err
	})
	flags.Func("trust", "file with a public key, in PEM, whose updates boxes install as well; may be given again", func(path string) error {
		k, err := readTrusted(path)
		c.Trust = append(c.Trust, k)
		return err
	})
	flags.Uint64Var(&c.Number, "number", 0, "when it is released, in seconds since 1970 (default: time of the last commit)")
	stale := flags.Bool("stale", false, "sign images though Debian's security archive has newer packages than they")
	verbose := flags.Bool("v", false, "show what the tools say")
	if err := flags.Parse(args); err != nil {
		return c, nil, err
	}
	if *verbose {
		c.Log = stderr
	}
	if c.Key != nil {
		c.Debian = &debian.Store{Log: c.Log, Strict: true} // what is signed is as pinned
	}
	if u, err := url.Parse(c.Address); c.Address != "" && (err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http") {
		return c, nil, fmt.Errorf("%q is no address of a folder: it begins with https://", c.Address)
	}
	if c.Number != 0 {
		err = checkNumber(ctx, c.Number, time.Now())
	}
	boards = strings.Split(*names, ",")
	if c.Key != nil && !*stale && err == nil {
		err = checkPins(ctx, c.Debian, boards)
	}
	return c, boards, err
}

// checkPins refuses packages that Debian has mended since they were pinned.
func checkPins(ctx context.Context, s *debian.Store, boards []string) error {
	var all []string
	for _, b := range boards {
		behind, err := s.Behind(ctx, layout.Board(b).Arch())
		if err != nil {
			return fmt.Errorf("whether the packages in the images are the newest is not known: %w. To release all the same, add STALE=yes", err)
		}
		all = append(all, behind...)
	}
	if len(all) > 0 {
		return fmt.Errorf("packages that go into the images were mended by Debian:\n  %s\nRun make pins, look at what changed, and commit it. To release all the same, add STALE=yes", strings.Join(all, "\n  "))
	}
	return nil
}

// checkNumber refuses a number that boxes would not take for the time of the release, or
// that is below the number which the same commit gets by itself.
func checkNumber(ctx context.Context, number uint64, now time.Time) error {
	commit, _, err := build.LastCommit(ctx, ".")
	if err != nil {
		return err
	}
	if number < commit || number > uint64(now.Unix()) {
		return fmt.Errorf("%d is not the number of a release: boxes take it for its time, in seconds since 1970. It lies between %d, the last commit, and now; without one it is the commit's", number, commit)
	}
	return nil
}

// readKey reads a key as "openssl genpkey -algorithm ed25519" writes it.
func readKey(path string) (ed25519.PrivateKey, error) {
	return readPEM[ed25519.PrivateKey](path, "PRIVATE KEY", x509.ParsePKCS8PrivateKey)
}

// readTrusted reads the public half as "openssl pkey -pubout" writes it.
func readTrusted(path string) (ed25519.PublicKey, error) {
	return readPEM[ed25519.PublicKey](path, "PUBLIC KEY", x509.ParsePKIXPublicKey)
}

func readPEM[K any](path, kind string, parse func([]byte) (any, error)) (none K, err error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return none, fmt.Errorf("read key: %w", err)
	}
	block, _ := pem.Decode(b)
	if block == nil {
		return none, errors.New("read key: it is not a PEM file")
	}
	if block.Type != kind { // a password on it would be one
		return none, fmt.Errorf("read key: %s holds %q, want a %s", path, block.Type, kind)
	}
	k, err := parse(block.Bytes)
	if err != nil {
		return none, fmt.Errorf("read key: %w", err)
	}
	key, ok := k.(K)
	if !ok {
		return none, fmt.Errorf("read key: a %T, want Ed25519", k)
	}
	return key, nil
}
