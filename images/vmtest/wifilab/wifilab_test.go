package wifilab

import (
	"bytes"
	"testing"
)

func TestCPIOArchive(t *testing.T) {
	a := &cpioArchive{writtenDirs: map[string]bool{}}
	a.addFile("usr/sbin/x", []byte("abc"))
	b := a.finish()
	if len(b)%4 != 0 || bytes.Count(b, []byte("070701")) != 4 || !bytes.Contains(b, []byte("usr/sbin/x\x00")) {
		t.Errorf("%q", b)
	}
}
