package cron

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"time"
)

// A fingerprint covers the clock changes in this period. The period is constant so that instances
// compute the same fingerprint at any time. It starts in 2025 so that corrections of historical
// data in the tz database do not change fingerprints.
var (
	fingerprintFrom  = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
	fingerprintUntil = time.Date(2050, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
)

// Fingerprint returns 12 hexadecimal digits that identify the schedule's behaviour: the times that
// match, whether it is a fixed or an interval job, and the zone's UTC offsets from 2025 to 2049. If
// two instances have different fingerprints for a job, they have different expressions or tz
// database versions, and compute different slots. Equivalent expressions, and different names for
// the same zone rules, have the same fingerprint. The fingerprint is short and can collide, so use
// it for warnings, not for decisions.
//
// The fingerprint is computed on the first call and then cached.
func (s *Schedule) Fingerprint() string {
	if s.calendar == nil {
		return ""
	}

	sum := s.fingerprint.Load()
	if sum == 0 { // concurrent callers compute the same value, so no lock is needed
		sum = s.computeFingerprint()
		s.fingerprint.Store(sum)
	}
	return hex.EncodeToString(binary.BigEndian.AppendUint64(nil, sum)[:fingerprintSize])
}

const fingerprintSize = 6

// computeFingerprint returns the fingerprint in the high 6 bytes. The lowest bit is always set, so
// that the result differs from 0, which means "not computed".
func (s *Schedule) computeFingerprint() uint64 {
	h := sha256.New()
	put := func(v ...uint64) {
		for _, x := range v {
			h.Write(binary.BigEndian.AppendUint64(nil, x))
		}
	}

	h.Write([]byte("cron fingerprint 1"))
	fixed := uint64(0)
	if s.fixed {
		fixed = 1
	}
	put(fixed, s.seconds, s.minutes, uint64(s.hours), uint64(s.months))
	for _, row := range s.days {
		for _, days := range row {
			put(uint64(days))
		}
	}

	for _, seg := range s.zone.changes(fingerprintFrom, fingerprintUntil) {
		put(uint64(max(seg.start, fingerprintFrom)), uint64(seg.offset))
	}

	return binary.BigEndian.Uint64(h.Sum(nil))>>16<<16 | 1
}
