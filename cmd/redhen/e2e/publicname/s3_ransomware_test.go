//go:build night

package publicname

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

const smallDiskMiB = 192

// Ransomware finds an access key on a laptop. It overwrites and deletes the restic repository,
// tries to delete the bucket, and fills every disk. The owner still gets the backup back.
func TestProtectedBucket_SurvivesRansomware(t *testing.T) {
	v := newEmptyTestEnv(t, time.Hour)
	for _, h := range testHouses {
		v.startBox(h, newSmallDisk(t))
	}
	v.createCircle()
	v.bucketCommand("create", "backups")
	key := v.newS3Key("--all") // the most powerful kind of key
	laptop := v.newS3Machine(t, v.boxes["mill"].URL(), key)
	laptop.writeSampleFiles()
	repo := "--repo=s3:" + laptop.endpoint + "/backups"
	laptop.run("restic", repo, "init")
	laptop.run("restic", repo, "backup", "in")
	beforeInfection := time.Now()

	laptop.run("rclone", "copyto", laptop.write("ransom", []byte("Pay up.")), "box:backups/config")
	laptop.run("rclone", "delete", "box:backups")
	laptop.mustFail("AccessDenied", "s3cmd", "rb", "s3://backups")
	laptop.fillBucket("backups")
	laptop.mustFail("unable to open config file", "restic", repo, "check")

	v.bucketCommand("revoke", key.ID)
	v.bucketCommand("rollback", "backups", beforeInfection.Format(time.RFC3339Nano))

	oak := v.boxes["oak"].URL()
	clean, repo := v.newS3Machine(t, oak, v.newS3Key("backups")), "--repo=s3:"+oak+"/backups"
	clean.run("restic", repo, "--no-lock", "check", "--read-data")
	clean.run("restic", repo, "--no-lock", "restore", "latest", "--target", "out")
	clean.run("diff", "-r", laptop.dir+"/in", "out/in")
	laptop.mustFail("InvalidAccessKeyId", "s3cmd", "ls", "s3://backups")

	v.bucketCommand("purge-history", "backups")
	clean.write("new", incompressibleBytes(255, 16<<20))
	v.waitFor("the disks have room again", func() (bool, any) {
		_, err := clean.try("rclone", "copyto", "new", "box:backups/new")
		return err == nil, err
	})
	clean.run("restic", repo, "check", "--read-data")
}

// newSmallDisk returns a directory on a file system of its own, in the test's mount namespace.
func newSmallDisk(t *testing.T) string {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=700", smallDiskMiB)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// fillBucket uploads objects until several have been refused for lack of space. Each refusal makes
// the boxes look for data that they can delete.
func (m *s3Machine) fillBucket(bucket string) {
	const objectMiB, wantRefusals = 4, 5
	refusals := 0
	for i := 1; refusals < wantRefusals; i++ {
		if i*objectMiB > 2*smallDiskMiB {
			m.t.Fatal("the boxes accepted more than their disks hold")
		}
		_, err := m.try("rclone", "copyto", m.write("junk", incompressibleBytes(byte(i), objectMiB<<20)), fmt.Sprintf("box:%s/junk/%d", bucket, i))
		if err != nil && !strings.Contains(err.Error(), "QuotaExceeded") {
			m.t.Fatal(err)
		} else if err != nil {
			refusals++
			m.t.Logf("object %d of %d MiB was refused", i, objectMiB)
		}
	}
}
