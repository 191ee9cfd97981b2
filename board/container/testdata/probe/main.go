// Command probe is the program that the tests run in a container. It performs one action for each
// argument, which is a verb and its operands, and prints one line with the result of each.
package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	for _, action := range os.Args[1:] {
		words := append(strings.Fields(action), "", "", "")
		if result, err := perform(words[0], words[1], words[2], words[3]); err != nil {
			fmt.Printf("error: %v\n", err)
		} else {
			fmt.Println(strings.Join(strings.Fields("ok "+result), " "))
		}
	}
}

func perform(verb, a, b, c string) (string, error) {
	number, _ := strconv.Atoi(a)
	switch verb {
	case "exit":
		os.Exit(number)
	case "sleep":
		time.Sleep(time.Hour)
	case "ignore-signals":
		signal.Ignore()
	case "id":
		groups, err := os.Getgroups()
		dir, _ := os.Getwd()
		return fmt.Sprint(os.Getuid(), os.Getgid(), groups, " ", os.Getenv("HOME"), " ", dir), err
	case "read":
		content, err := os.ReadFile(a)
		return string(content), err
	case "stdin":
		content, err := io.ReadAll(os.Stdin)
		return string(content), err
	case "write":
		return "", os.WriteFile(a, []byte(b), 0o644)
	case "link":
		return "", os.Symlink(a, b)
	case "fifo":
		return "", syscall.Mkfifo(a, 0o644)
	case "device":
		return "", syscall.Mknod(a, syscall.S_IFBLK|0o600, 7<<8)
	case "become":
		return "", syscall.Setuid(number)
	case "unshare":
		cmd := exec.Command("/probe")
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER}
		return "", cmd.Run()
	case "mount":
		return "", syscall.Mount("tmpfs", a, "tmpfs", 0, "")
	case "listen":
		l, err := net.Listen("tcp", a)
		if err == nil {
			go func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					io.WriteString(conn, b)
					conn.Close()
				}
			}()
		}
		return "", err
	case "dial":
		return dial(a, b, c)
	case "lookup":
		addrs, err := net.LookupHost(a)
		return strings.Join(addrs, " "), err
	case "txt":
		texts, err := net.LookupTXT(a)
		return fmt.Sprint(len(strings.Join(texts, ""))), err
	case "fill":
		return fill(a)
	case "write-direct":
		return writeDirect(a)
	case "allocate":
		memory, err := syscall.Mmap(-1, 0, number<<20, syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
		for i := 0; i < len(memory); i += 4096 {
			memory[i] = 1
		}
		return "", err
	case "fork":
		return fork(number)
	default:
		return "", errors.New("unknown verb")
	}
	return "", nil
}

// dial returns what a server says. The source port is optional, and only for TCP.
func dial(network, addr, sourcePort string) (string, error) {
	dialer := net.Dialer{Timeout: 20 * time.Second}
	if port, err := strconv.Atoi(sourcePort); err == nil {
		dialer.LocalAddr = &net.TCPAddr{Port: port}
	}
	conn, err := dialer.Dial(network, addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if network == "udp" {
		conn.Write([]byte("?"))
	}
	conn.SetDeadline(time.Now().Add(dialer.Timeout))
	reply := make([]byte, 100)
	n, err := conn.Read(reply)
	return string(reply[:n]), err
}

// fill writes a file until there is no space, and returns its size in MiB.
func fill(name string) (string, error) {
	f, err := os.Create(name)
	size := 0
	for block := make([]byte, 1<<20); err == nil && size < 500; size++ {
		_, err = f.Write(block)
	}
	if errors.Is(err, syscall.ENOSPC) {
		err = nil
	}
	return fmt.Sprint(size - 1), err
}

// writeDirect writes 8 MiB past the page cache, and returns the milliseconds that it took.
func writeDirect(name string) (string, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|syscall.O_DIRECT, 0o644)
	block, _ := syscall.Mmap(-1, 0, 1<<20, syscall.PROT_READ, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	begin := time.Now()
	for i := 0; i < 8 && err == nil; i++ {
		_, err = f.Write(block)
	}
	return fmt.Sprint(time.Since(begin).Milliseconds()), err
}

// fork creates up to limit processes, which exit at once but count until they are reaped.
func fork(limit int) (string, error) {
	count := 0
	for ; count < limit; count++ {
		pid, _, errno := syscall.RawSyscall(syscall.SYS_CLONE, uintptr(syscall.SIGCHLD), 0, 0)
		if errno != 0 {
			break
		} else if pid == 0 {
			syscall.RawSyscall(syscall.SYS_EXIT, 0, 0, 0)
		}
	}
	for range count { // a raw call, because the Go runtime could not start a thread now
		for errno := syscall.EINTR; errno == syscall.EINTR; {
			_, _, errno = syscall.RawSyscall6(syscall.SYS_WAIT4, ^uintptr(0), 0, 0, 0, 0, 0)
		}
	}
	return fmt.Sprint(count), nil
}
