package statedir

import "testing"

func TestAcquireLock_IsExclusive(t *testing.T) {
	dir := t.TempDir()
	unlock, err := AcquireLock(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := AcquireLock(dir); err != ErrInUse {
		t.Errorf("second lock: got %v, want ErrInUse", err)
	}
	unlock()
	unlock, err = AcquireLock(dir)
	if err != nil {
		t.Fatalf("after unlock: %v", err)
	}
	unlock()
}
