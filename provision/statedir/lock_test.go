package statedir

import "testing"

func TestOneProcessPerStateDirectory(t *testing.T) {
	dir := t.TempDir()
	unlock, err := Acquire(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Acquire(dir); err != ErrInUse {
		t.Errorf("second lock: got %v, want ErrInUse", err)
	}
	unlock()
	unlock, err = Acquire(dir)
	if err != nil {
		t.Fatalf("after unlock: %v", err)
	}
	unlock()
}
