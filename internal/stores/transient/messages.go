package transient

// Storekit builds its errors from these messages, and this package searches for them, so that the
// two cannot disagree. A sentinel error would not be enough, because an error that comes from a
// plugin, or from a host process of the conformance suite, arrives as a class and a text only.
// Released plugins send the same messages, so keep the old wording in the lists if one changes.
const (
	// Crashes.
	BackendPanicked = "the backend panicked"
	PluginGone      = "the plugin process has exited"
	CrashLoop       = "the plugin keeps crashing"
	pluginEnded     = "the plugin ended ("

	// Timeouts of storekit.Client.Close.
	CallsNotEnded   = "calls in flight did not end"
	StoreNotClosed  = "the store did not close in time"
	PluginNotExited = "the plugin did not exit and was killed"

	// TimeoutHint ends the errors that storekit/backend recognizes as timeouts. It is not always on
	// the first line, because a driver may list each of its connection attempts on a line of its own.
	TimeoutHint = "the server is busy, stopped or unreachable"
)

// PluginEnded returns the message for a plugin that the host did not kill for a reason of its own.
// The status is that of the process, such as "exit status 2".
func PluginEnded(status string) string { return pluginEnded + status + ")" }
