package control

// FormatRequester returns the requester of an operation and the reason for it, as in
// "kim: the relay is down".
func FormatRequester(who, why string) string {
	if why == "" {
		return who
	}
	return who + ": " + why
}
