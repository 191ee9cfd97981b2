// Package runner implements "redhen service run". A runner waits for the lease of a service, runs
// the service's program while it holds the lease, and connects the program to visitors and to S3
// through a box. Package lease describes the protocol.
package runner

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/services/supervisor"
	"redhen/appliance/feature/services/tunnel"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// Config describes a runner. All fields are required.
type Config struct {
	Service, Token string
	BoxURL         string      // without a trailing slash
	Box            ident.BoxID // the box that issued the token
	Dir            string      // holds the working directories of the runs
	Command        []string    // the absolute path of the program, and its arguments
	Port           int         // where the program serves HTTP on the loopback address
	Stdout, Stderr io.Writer   // receive the program's output
	Logger         *slog.Logger

	SkipsHealthCheck bool // optional: never treat the program as hung
}

// Run runs the runner until ctx is done. It then stops the program, releases the lease and returns
// nil. It keeps trying while the box is unreachable, but returns [tunnel.ErrRefused],
// [tunnel.ErrWrongBox] and [statedir.ErrInUse].
func Run(ctx context.Context, cfg Config) error {
	unlock, err := statedir.AcquireLock(cfg.Dir)
	if err != nil {
		return err
	}
	defer unlock()
	s3Listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("listen for S3 requests: %w", err)
	}
	defer s3Listener.Close()
	box := &boxClient{cfg: cfg}
	defer box.close()
	go forwardConnections(s3Listener, box.openStream) // returns when the listener is closed
	dirs := runDirs(cfg.Dir)
	s := &supervisor.Supervisor{Call: box.call, Runs: dirs, Logger: cfg.Logger}
	box.dialProgram = s.DialProgram
	s.Execute = func(stop, kill context.Context, g supervisor.Grant) error {
		cmd := exec.Command(cfg.Command[0], cfg.Command[1:]...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = dirs.path(g.RunID), cfg.Stdout, cfg.Stderr
		cmd.Env = append(slices.DeleteFunc(cmd.Environ(), isForOtherEndpoint), cfg.environment(g.Reply)...)
		cmd.Env = append(cmd.Env, s3Environment(s3Listener.Addr(), g.RunID, g.Secret)...)
		g.Started(supervisor.Program{Dial: cfg.dialProgram, SkipsHealthCheck: cfg.SkipsHealthCheck})
		return runProcessGroup(stop, kill, cmd)
	}
	return s.Run(ctx)
}

func (cfg Config) dialProgram(ctx context.Context) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", "127.0.0.1:"+strconv.Itoa(cfg.Port))
}

// isForOtherEndpoint reports whether an inherited variable would keep an AWS SDK from using the
// run's endpoint and key. The endpoint needs no CA bundle, and Litestream 0.5 fails with one.
func isForOtherEndpoint(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{"AWS_PROFILE", "AWS_SESSION_TOKEN", "AWS_ENDPOINT_URL_S3", "AWS_CA_BUNDLE"}, name)
}

func (cfg Config) environment(r tunnel.Reply) []string {
	return []string{
		"REDHEN_BUCKET=" + cfg.Service,
		"REDHEN_URL=" + cmp.Or(r.URL, cfg.BoxURL+"/~"+cfg.Service),
		"REDHEN_ISSUER=" + r.Issuer,
		"REDHEN_PUBLIC_S3_URL=" + cmp.Or(r.Issuer, cfg.BoxURL),
		"REDHEN_PORT=" + strconv.Itoa(cfg.Port),
	}
}

func s3Environment(endpoint net.Addr, keyID, secret string) []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + keyID,
		"AWS_SECRET_ACCESS_KEY=" + secret,
		"AWS_ENDPOINT_URL=http://" + endpoint.String(),
		"AWS_REGION=us-east-1", // a box accepts any region, but SDKs require one
		"AWS_DEFAULT_REGION=us-east-1",
		"AWS_EC2_METADATA_DISABLED=true",
	}
}
