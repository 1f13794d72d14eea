// SPDX-License-Identifier: Apache-2.0
// Started by a test in a process of its own, to be killed there: starts a lab, drops what worker 0 sends to worker 1,
// names its nodes, and holds it as long as its input is open.
import { startLab } from './lab.ts';

const { cluster, workers, cut } = await startLab([{}, {}]);
await cut([[0, 1]]);
const nodes = workers.map(({ name, plan }) => ({ name, address: plan.nodeIp }));
console.log(JSON.stringify([...nodes, { name: cluster.name, address: cluster.nodeIp }]));
process.stdin.resume().on('end', () => process.exit());
