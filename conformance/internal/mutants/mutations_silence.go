package mutants

// silenceMutants mishandle a connection that stays open but delivers nothing.
var silenceMutants = []mutantSpec{
	{
		name:        "keeps-silent-connection",
		description: "a connection on which calls time out is never replaced, as with HTTP/2 without pings",
		kinds:       both,
		breaks:      "R-ERROR-7",
		check:       "link/silent",
		mutate:      func(r *rig) { r.keepsSilentConnections = true },
	},
}

func (p *process) KeepsSilentConnections() bool { return p.rig.keepsSilentConnections }
