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
	const (
		saltOffset       = 32
		backfilledOffset = 96
		attemptedOffset  = 128
	)

	var shm [attemptedOffset + 4]byte
	_, err := g.shm.ReadAt(shm[:], 0)
	return checkpointState{
		salt:       [8]byte(shm[saltOffset:]),
		backfilled: [4]byte(shm[backfilledOffset:]),
		attempted:  [4]byte(shm[attemptedOffset:]),
	}, err
}

// overwritten reports whether another database was copied over the file. In WAL mode only a
// checkpoint writes to the database, so a change since the previous call without a checkpoint is a
// copy. The check misses a copy if a checkpoint has run too.
//
// A new modification time alone counts only if the log was deleted too, because start scripts often
// touch the file. Deleting the -wal and -shm files and then touching the database therefore looks
// like an overwrite.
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
		latest, err := g.readCheckpointState()
		noCheckpoint := latest == g.last.checkpoint && latest.backfilled == latest.attempted
		if err == nil && noCheckpoint {
			return true
		}
	}

	g.last = now
	return false
}
