package process

import "golang.org/x/sys/unix"

// reap waits for the process to exit, kills the rest of its process group, and reaps it. The group
// is killed while the leader is still a zombie, so its ID cannot have been reused.
func (p *Process) reap() {
	for {
		err := unix.Waitid(unix.P_PID, p.cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if err != unix.EINTR {
			break
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	killGroup(p.cmd.Process)
	p.cmd.Wait()
	p.reaped = true
}
