package wifilab

import (
	"bytes"
	"testing"
)

func TestArchive(t *testing.T) {
	a := &archive{dirs: map[string]bool{}}
	a.put("usr/sbin/x", []byte("abc"))
	b := a.end()
	if len(b)%4 != 0 || bytes.Count(b, []byte("070701")) != 4 || !bytes.Contains(b, []byte("usr/sbin/x\x00")) {
		t.Errorf("%q", b)
	}
}
