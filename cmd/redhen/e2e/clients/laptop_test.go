//go:build e2e

package clients

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// laptop is a folder that the command of a desktop app keeps in step with one of the person's.
type laptop struct {
	*address
	t         testing.TB
	c         *circle
	dir, home string
	command   []string
}

// laptop gives one an address of its own, which leads to box i. The program is nextcloudcmd or owncloudcmd.
func (c *circle) laptop(t testing.TB, program string, i int, remote string) *laptop {
	return c.laptopOf(t, person, c.secret, program, i, remote)
}

func (c *circle) laptopOf(t testing.TB, login, secret, program string, i int, remote string) *laptop {
	l := &laptop{address: newAddress(t, c.boxes[i]), t: t, c: c, dir: t.TempDir(), home: t.TempDir()}
	ignored := filepath.Join(l.home, "ignored") // ownCloud's stops without a list
	l.must(os.WriteFile(ignored, []byte("*~\n"), 0o644))
	l.command = []string{testtier.Tool(t, program), "--non-interactive", "-u", login, "-p", secret, "--exclude", ignored}
	if program == "nextcloudcmd" {
		l.command = append(l.command, "--path", "/"+remote, l.dir, l.URL)
	} else {
		l.command = append(l.command, l.dir, l.URL+"/remote.php/webdav/"+remote)
	}
	return l
}

func (l *laptop) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// try runs the command once, and returns what it asked.
func (l *laptop) try() (requests, error) {
	out, err := do(l.t, l.home, "", l.command[0], l.command[1:]...)
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", filepath.Base(l.command[0]), err, boxproc.LastLines(out, 25))
	}
	return l.take(), err
}

// sync is a run that must succeed.
func (l *laptop) sync() requests {
	l.t.Helper()
	asked, err := l.try()
	l.must(err)
	return asked
}

// goOn runs until a run succeeds, as the app does, and returns what all of them asked.
func (l *laptop) goOn() (all requests) {
	l.t.Helper()
	l.c.wait("a run succeeds", func(context.Context) error {
		asked, err := l.try()
		all = append(all, asked...)
		return err
	})
	return all
}

func (l *laptop) path(name string) string { return filepath.Join(l.dir, filepath.FromSlash(name)) }

// write makes a file that has been lying for a while: the apps leave one alone that is still being written.
func (l *laptop) write(name string, seed uint64, size int64) {
	l.t.Helper()
	b, err := io.ReadAll(drawn(seed, size))
	l.must(err)
	l.must(os.MkdirAll(filepath.Dir(l.path(name)), 0o755))
	l.must(os.WriteFile(l.path(name), b, 0o644))
	l.must(os.Chtimes(l.path(name), madeAt(seed), madeAt(seed)))
}

// files hashes what the person sees.
func (l *laptop) files() map[string]sum {
	all := folder(l.t, l.dir)
	maps.DeleteFunc(all, func(name string, _ sum) bool {
		return strings.HasPrefix(name, "/.sync_") || strings.HasPrefix(name, "/._sync_") || strings.HasSuffix(name, "sync.log")
	})
	return all
}

func (l *laptop) want(what string, files map[string]sum) {
	l.t.Helper()
	if diff := cmp.Diff(files, l.files()); diff != "" {
		l.t.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}
