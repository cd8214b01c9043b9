// Command peers runs the same workload on anarchon and on other Go schedulers, one at a time on the
// same machine, and prints the tables of docs/reference/benchmarks.md.
//
// In the first part, many jobs are due simultaneously on three instances, each a separate process.
// A handler records its start time and sleeps. After a warm-up, the command measures how often each
// (job, slot) ran, how late it started, and the load on the store and the instances. Each scheduler
// gets a fresh server with the same configuration. The second part registers many idle jobs in one
// process and measures the cost per job.
//
// Each scheduler is configured as its documentation recommends. The file named after the scheduler
// cites the source.
//
// The command needs Linux (/proc) and a Docker engine with the images from `make images`.
package main
