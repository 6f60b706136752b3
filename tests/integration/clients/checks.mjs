// What the JavaScript programs of libraries_test share.

// One daemon at each, all on the same port.
export const hosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
export const port = Number(process.argv[2]);
export const clusterPort = port + 300; // of --redis-cluster
export const urls = hosts.map((host) => `redis://${host}:${port}`);

export const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));

// Runs the function that the second argument of the program names, and exits, whatever connections are open.
export async function run(cases) {
  await cases[process.argv[3]]();
  process.exit(0);
}
