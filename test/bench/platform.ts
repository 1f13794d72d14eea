// SPDX-License-Identifier: Apache-2.0
// What the trigger `unavailable`, with the rules of the platform, adds to the operator's live heap, on the virtual clock and a model of the API server.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { placeOf } from '../../src/offline/backtest/past-cluster.ts';
import { OutageStage } from '../contract/loop/outage-stage.ts';
import { app, node } from '../model/platform-objects.ts';
import { benchFlags } from './bench-flags.ts';

const flags = benchFlags({
  pods: { type: 'string', default: '10000', about: 'how many; there is a node for every 20' },
});
const [workloads, nodes] = [Number(flags.pods) / 10, Number(flags.pods) / 20];
setFlagsFromString('--expose-gc');
const collect: () => void = runInNewContext('gc');

const stage = new OutageStage();
const objects = [
  ...Array.from({ length: nodes }, (_, at) =>
    node(`n${at}`, at === 0 ? 'Ready Unknown' : 'Ready True'),
  ),
  ...Array.from({ length: workloads }, (_, at) =>
    app(
      `shop/web${at}`,
      Array.from({ length: 10 }, (__, pod) => `n${(10 * at + pod) % nodes}`),
    ),
  ).flat(),
];
for (const each of objects) stage.server.put(placeOf(each), each);

for (const trigger of ['crashLoop', 'unavailable']) {
  stage.server.update(
    { group: 'homeostat.dev', resource: 'healingpolicies' },
    { namespace: 'shop', name: 'all' },
    ({ spec }) => {
      spec.triggers = [{ name: 'outage', [trigger]: {} }];
    },
  );
  await stage.run(30);
  const start = process.cpuUsage();
  await stage.run(60);
  const cpuMsAMinute = Math.round(process.cpuUsage(start).user / 1_000);
  stage.requests.length = 0;
  collect();
  const incidents = stage.server.all({ group: 'homeostat.dev', resource: 'incidents' }).length;
  console.log({
    trigger,
    incidents,
    cpuMsAMinute,
    heapMiB: (process.memoryUsage().heapUsed / 2 ** 20).toFixed(1),
  });
}
stage.stop();
