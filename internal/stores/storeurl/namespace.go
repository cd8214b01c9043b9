package storeurl

import "strings"

// SharedNamespace returns the namespace in which all services on a server would meet if they named
// none, and split the runs of equally named jobs. It returns "" if the store is not a server, which
// is a plugin with the option url, or has no such namespace. defaults has the default of each of the
// plugin's options, by name.
func SharedNamespace(defaults map[string]string) string {
	if _, isServer := defaults["url"]; !isServer {
		return ""
	}
	return defaults["namespace"]
}

// CutLineBreak splits a namespace into its text and the line breaks at its end, which a Kubernetes
// secret or a file with CRLF adds unnoticed. Such a namespace must be refused instead of trimmed,
// because a store may hold jobs under the whole name.
func CutLineBreak(namespace string) (text, lineBreak string) {
	text = strings.TrimRight(namespace, "\r\n")
	return text, namespace[len(text):]
}
