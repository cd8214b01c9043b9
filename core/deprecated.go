package core

// StoreError is the former name of StoreFailed, which is an event and not an error.
//
// Deprecated: use [StoreFailed].
type StoreError = StoreFailed

// Skip is the former name of OverlapSkip.
//
// Deprecated: use [OverlapSkip].
const Skip = OverlapSkip

// Allow is the former name of OverlapAllow.
//
// Deprecated: use [OverlapAllow].
const Allow = OverlapAllow

// Continue is the former name of ContinueHandler.
//
// Deprecated: use [ContinueHandler].
const Continue = ContinueHandler

// Cancel is the former name of CancelHandler.
//
// Deprecated: use [CancelHandler].
const Cancel = CancelHandler

// Backup is the former name of Standby.
//
// Deprecated: use [Standby].
type Backup = Standby

// Paused is the former name of ProcessStalled. The event is unrelated to [Scheduler.Pause].
//
// Deprecated: use [ProcessStalled].
type Paused = ProcessStalled
