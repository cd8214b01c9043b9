package sqlitestore

import (
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"
)

// filesystemsByMagic maps the magic numbers of statfs(2) to file systems.
var filesystemsByMagic = map[int64]filesystem{
	0x6969:     {"NFS", fitNetwork},
	0x517b:     {"SMB", fitNetwork},
	0xfe534d42: {"SMB", fitNetwork},
	0xff534d42: {"CIFS", fitNetwork},
	0x564c:     {"NCP", fitNetwork},
	0x01021997: {"9p", fitNetwork},
	0x65735546: {"FUSE", fitNetwork},
	0x5346414f: {"AFS", fitNetwork},
	0x6b414653: {"AFS", fitNetwork},
	0x73757245: {"Coda", fitNetwork},
	0x00c36400: {"Ceph", fitNetwork},
	0x0bd00bd0: {"Lustre", fitNetwork},
	0x01161970: {"GFS2", fitNetwork},
	0x7461636f: {"OCFS2", fitNetwork},
	0x47504653: {"GPFS", fitNetwork},
	0x19830326: {"BeeGFS", fitNetwork},
	0x786f4256: {"a VirtualBox shared folder", fitNetwork},
	0xbacbacbc: {"a VMware shared folder", fitNetwork},
	0x7c7c6673: {"a Parallels shared folder", fitNetwork},
	0x01021994: {"tmpfs", fitVolatile},
	0x858458f6: {"ramfs", fitVolatile},
	0x794c7630: {"overlayfs", fitLayer},
	0x61756673: {"aufs", fitLayer},
	0xef53:     {"ext", fitGood},
	0x58465342: {"XFS", fitGood},
	0x9123683e: {"btrfs", fitGood},
	0x2fc12fc1: {"ZFS", fitGood},
	0xf2f52010: {"F2FS", fitGood},
	0xca451a4e: {"bcachefs", fitGood},
}

// statFilesystem returns the file system that contains dir.
func statFilesystem(dir string) (filesystem, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return filesystem{}, fmt.Errorf("statfs %s: %w", dir, err)
	}
	return byMagic(int64(st.Type)), nil
}

// byMagic returns the file system with a magic number. Unknown file systems are accepted, because
// most of them are local disks.
func byMagic(magic int64) filesystem {
	magic &= 0xffffffff // the kernel's word is signed on some architectures
	if f, ok := filesystemsByMagic[magic]; ok {
		return f
	}
	return filesystem{name: fmt.Sprintf("type %#x", magic), fit: fitGood}
}

// readable returns an error if this user cannot read the file. It does not open the file.
func readable(path string) error {
	return unix.Faccessat(unix.AT_FDCWD, path, unix.R_OK, unix.AT_EACCESS)
}

// isMountPoint reports whether the file itself is a mount point. It always returns false before
// Linux 5.8.
func isMountPoint(path string) bool {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, 0, &st)
	return err == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}
