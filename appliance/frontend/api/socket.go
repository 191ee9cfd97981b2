package api

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"redhen/provision/statedir"
)

// SocketName is the file name of the socket in the state directory.
const SocketName = statedir.ControlSocket

// maxSocketPathLen is the longest socket address that the kernel accepts (unix(7)), excluding the
// terminating NUL.
const maxSocketPathLen = 107

// Listen opens the API socket in the state directory dir and makes it accessible only to its owner.
// The caller must hold the directory's lock, which means that an existing socket can only be left
// over from a crash. Listen removes such a socket.
func Listen(dir string) (net.Listener, error) {
	path, done, err := socketPath(dir)
	if err != nil {
		return nil, err
	}
	defer done()
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false) // path may be a /proc/self/fd alias that is invalid by then
	if err := os.Chmod(path, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// dialSocket connects to the socket of a state directory.
func dialSocket(ctx context.Context, dir string) (net.Conn, error) {
	path, done, err := socketPath(dir)
	if err != nil {
		return nil, err
	}
	defer done()
	return new(net.Dialer).DialContext(ctx, "unix", path)
}

// socketPath returns a path to the socket that is short enough for the kernel. The path is valid
// until done is called. If dir is too long, the path goes through an open file descriptor of the
// directory.
func socketPath(dir string) (path string, done func(), err error) {
	path = filepath.Join(dir, SocketName)
	if len(path) <= maxSocketPathLen {
		return path, func() {}, nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", d.Fd(), SocketName), func() { d.Close() }, nil
}
