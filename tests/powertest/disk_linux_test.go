package powertest

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// disk is a mounted ext4 file system on a loop device.
type disk struct {
	image string // the device's backing file
	dir   string // the directory for the store's files, below the mount point
}

// newDisk mounts an empty disk until the test ends. It skips the test if this machine cannot mount one.
func newDisk(t *testing.T) disk {
	t.Helper()
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		t.Skipf("the test needs ext4 on a loop device: %v", err)
	}

	image := filepath.Join(t.TempDir(), "image")
	run(t, "mkfs.ext4", "-q", "-F", image, "1G") // the file is sparse
	d, err := mountDisk(t, image)
	if err != nil {
		t.Skipf("the test needs root and a loop device: %v", err)
	}

	if err := os.Mkdir(d.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return d
}

// mountScript keeps an image mounted until standard input closes, which also happens if the test is
// killed or times out. The kernel releases the loop device with the last user of the file system.
// The options commit and noinit_itable keep ext4 from writing in the background.
//
//	$1: the image
//	$2: the mount point
const mountScript = `
trap '' PIPE
mount -t ext4 -o loop,commit=3600,noinit_itable "$1" "$2" || exit
echo mounted
read -r _
umount --lazy "$2"
`

// mountDisk mounts image until the test ends. It returns an error if the command mount fails.
func mountDisk(t *testing.T, image string) (disk, error) {
	t.Helper()
	mountPoint := t.TempDir()
	cmd := exec.Command("sh", "-c", mountScript, "sh", image, mountPoint)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that Ctrl-C does not reach the script
	cmd.Stderr = t.Output()

	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	if _, err := bufio.NewReader(stdout).ReadString('\n'); err == io.EOF {
		return disk{}, cmd.Wait()
	}
	t.Cleanup(func() {
		stdin.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("unmounting %s: %v", mountPoint, err)
		}
	})
	return disk{image: image, dir: filepath.Join(mountPoint, "data")}, nil
}

// sync writes the file system's page cache to the device.
func (d disk) sync(t *testing.T) {
	t.Helper()
	run(t, "sync", "--file-system", d.dir)
}

// afterPowerLoss mounts a copy of the device, which lacks the writes that are only in the page cache.
func (d disk) afterPowerLoss(t *testing.T) disk {
	t.Helper()
	image := filepath.Join(t.TempDir(), "image")

	// A write during the copy could produce a state that the device never had.
	await.Until(t, "a copy during which the kernel writes nothing to the device", func() bool {
		before := d.lastWrite(t)
		run(t, "cp", "--sparse=always", d.image, image)
		return d.lastWrite(t).Equal(before)
	})

	copied, err := mountDisk(t, image)
	if err != nil {
		t.Fatalf("mounting the copy of the disk: %v", err)
	}
	return copied
}

func (d disk) lastWrite(t *testing.T) time.Time {
	t.Helper()
	info, err := os.Stat(d.image)
	if err != nil {
		t.Fatal(err)
	}
	return info.ModTime()
}

func run(t *testing.T, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}
