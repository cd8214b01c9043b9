package sqlitestore

import "time"

// fileSample is what a guard has read from a database and its -shm file.
type fileSample struct {
	checkpoint checkpointState
	header     [100]byte
	modified   time.Time
}

// checkpointState holds the fields of the -shm file that change with every checkpoint; see
// https://sqlite.org/walformat.html. The counts of frames differ while a checkpoint is incomplete.
type checkpointState struct {
	salt                  [8]byte
	backfilled, attempted [4]byte
}

func (g *ofdGuard) readCheckpointState() (checkpointState, error) {
	var shm [132]byte
	_, err := g.shm.ReadAt(shm[:], 0)
	return checkpointState{salt: [8]byte(shm[32:]), backfilled: [4]byte(shm[96:]), attempted: [4]byte(shm[128:])}, err
}

// overwritten relies on the fact that in WAL mode only a checkpoint writes to the database. It
// misses a copy if a checkpoint has also run since the previous call. A new modification time alone
// counts only if the log was deleted too, because start scripts often touch the file. Deleting the
// -wal and -shm files and then touching the database therefore looks like an overwrite.
func (g *ofdGuard) overwritten() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	checkpoint, err := g.readCheckpointState()
	info, statErr := g.db.Stat()
	if err != nil || statErr != nil {
		return false
	}

	now := fileSample{checkpoint: checkpoint, modified: info.ModTime()}
	_, _ = g.db.ReadAt(now.header[:], 0) // a truncated file leaves zeros, which differ from any header

	changed := now.header != g.last.header
	if !changed && !now.modified.Equal(g.last.modified) {
		changed = statFiles(g.path).wal == nil
	}
	if changed && !g.last.modified.IsZero() {
		// Read the state again, because a checkpoint may have started in the meantime.
		if c, err := g.readCheckpointState(); err == nil && c == g.last.checkpoint && c.backfilled == c.attempted {
			return true
		}
	}

	g.last = now
	return false
}
