//go:build e2e

package vmtest

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// monitorTimeout is the time limit for one QEMU monitor command.
const monitorTimeout = 30 * time.Second

// RunMonitorCommand sends one command to the QEMU monitor and returns the output. It waits for the
// monitor, which becomes available a moment after the machine has started.
func (m *Machine) RunMonitorCommand(command string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), monitorTimeout)
	defer cancel()
	var c net.Conn
	err := m.WaitUntil(ctx, func() (connected bool) {
		var err error
		c, err = net.Dial("unix", m.monitorSocketPath())
		return err == nil
	})
	if err != nil {
		return "", fmt.Errorf("monitor: %w", err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(monitorTimeout))
	in := bufio.NewReader(c)
	if _, err := readUntilPrompt(in); err != nil {
		return "", fmt.Errorf("monitor: %w", err)
	}
	if _, err := fmt.Fprintln(c, command); err != nil {
		return "", fmt.Errorf("monitor: %w", err)
	}
	output, err := readUntilPrompt(in)
	if err != nil {
		return "", fmt.Errorf("monitor, %s: %w", command, err)
	}
	return output, nil
}

// readUntilPrompt returns the monitor's output up to the next prompt.
func readUntilPrompt(in *bufio.Reader) (string, error) {
	const prompt = "(qemu) "
	var output strings.Builder
	for !strings.HasSuffix(output.String(), prompt) {
		b, err := in.ReadByte()
		if err != nil {
			return output.String(), err
		}
		output.WriteByte(b)
	}
	return strings.TrimSuffix(output.String(), prompt), nil
}

// Screenshot returns a PNG image of the machine's screen. A machine has a screen if its ExtraQEMUArgs
// include "-device VGA" and it was started through its boot loader.
func (m *Machine) Screenshot() ([]byte, error) {
	path := filepath.Join(m.Dir, "screen.png")
	output, err := m.RunMonitorCommand("screendump " + path + " -f png")
	if err != nil {
		return nil, err
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("take screenshot: %w: %s", err, output)
	}
	return b, nil
}

// SetCableUnplugged unplugs the network cable, or plugs it back in if unplugged is false.
func (m *Machine) SetCableUnplugged(unplugged bool) error {
	state := "on"
	if unplugged {
		state = "off"
	}
	_, err := m.RunMonitorCommand("set_link net " + state)
	return err
}
