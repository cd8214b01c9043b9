package control

// MaxGapWithoutRetry is the time between two slots up to which the first is never retried, because its
// retries end halfway to the second, and the last one is due at least retryMargin before that.
const MaxGapWithoutRetry = 2 * retryMargin
