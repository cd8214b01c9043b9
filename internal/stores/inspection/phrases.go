package inspection

// Only a class and a text of an error reach the host, and only the text of a warning. The phrases
// in this file identify those on which a result depends. Never change one, because released plugins
// send them and released commands match them.

// MissingStore is part of the error with which a backend refuses a store that does not exist. No
// other error may contain it.
const MissingStore = "create=false"

// CannotStart is the prefix of a warning that gives the reason why a service with the same
// options would fail to start.
const CannotStart = "an instance with these options can't start here: "

// Unsuitable is part of the error with which a backend refuses a server or a namespace that it has
// reached and examined. For doctor and certify that refusal is a result, unlike a wrong password,
// which has the same error class.
const Unsuitable = "unsuitable store: "

// CannotRunJobs is part of the warning that the store denies its user the writes that jobs need.
// anarchon cron is not ready while the store has that warning. Released plugins send this text.
const CannotRunJobs = "cannot run jobs"

// MayNotRunJobs is part of the warning that the user lacks a permission that only an instance with
// create=true needs, and that the permission to write was not tested.
const MayNotRunJobs = "may be unable to run jobs"

// NeedsCreate is part of the warning that a part of the store is missing, so that only an instance
// that may create it can start.
const NeedsCreate = "an instance with create=true creates it at its next start"

// WritingFormat precedes the cause in the error of a record backend whose first write failed.
const WritingFormat = "writing the store's format: "

// CannotRemove is part of the error of a plugin that does not implement the removal of a namespace.
const CannotRemove = "can't remove a namespace"
