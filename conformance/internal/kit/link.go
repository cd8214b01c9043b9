package kit

// OpenLinkedIn is like [Run.OpenLinked], but opens the process in a namespace. An empty namespace
// selects the subject's default namespace.
func (r *Run) OpenLinkedIn(namespace string) (*Client, Link) {
	p, link, err := r.suite.Subject.(Linker).OpenLinked(r.ctx, namespace)
	c, err := r.adopt("linked")(p, err)
	r.must(err, "opening a process with its own link")
	r.atEnd(link.Mend)
	return c, link
}
