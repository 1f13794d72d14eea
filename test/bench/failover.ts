// SPDX-License-Identifier: Apache-2.0
// What a partition costs clients that keep their connections. Twin stores run on one real node, one of each pair with the
// generated policy in mode Auto, and all leaders are cut off at the same moment. Ends with status 1 unless the policy at
// least halves the seconds in which a write fails or is lost, and loses no more writes. With a liveness probe, only the latter counts.
import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { setupOf } from '../../src/cli/quorum-setup/objects.ts';
import type { KubeObject } from '../../src/kubernetes/client/resource.ts';
import { systemOf } from '../../src/kubernetes/objects/stores/recognize.ts';
import { NAMESPACE } from '../chart/helm.ts';
import { repeat } from '../rig/lab/databases/clients.ts';
import { probedEtcd, servedEtcd } from '../rig/lab/databases/kept/etcd.ts';
import {
  directSentinel,
  haproxyProgram,
  proxiedSentinel,
} from '../rig/lab/databases/kept/sentinel.ts';
import { harmOf, type Store, startWriting } from '../rig/lab/databases/kept/store.ts';
import { deployOperator, startDatabaseLab } from '../rig/lab/databases/lab.ts';
import { saidOf, untilSaid } from '../rig/lab/databases/operator.ts';
import { canRunRealNode } from '../rig/real-node/requirements.ts';
import { runCommand, runOrThrow } from '../rig/toolchain/run-command.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';

const STORES = {
  etcd: servedEtcd,
  'etcd-liveness': probedEtcd,
  sentinel: directSentinel,
  haproxy: proxiedSentinel,
};
/** The kubelet ends its connections too, so the policy need not halve the seconds. */
const FREED_ANYWAY = 'etcd-liveness';
/** The clients write for so long before the cut, and after it. */
const CALM_MS = { before: 5_000, after: 25_000 };
/** From when the operator runs. */
const START_MS = 100_000;

const flags = benchFlags({
  ...COMMON_FLAGS,
  quick: { ...COMMON_FLAGS.quick, about: 'only HAProxy, cut for one minute' },
  only: { type: 'string', about: `some of ${Object.keys(STORES).join()}` },
});
const cutForMs = flags.quick ? 60_000 : 120_000;
const names = (flags.only?.split(',') ??
  (flags.quick ? ['haproxy'] : Object.keys(STORES))) as (keyof typeof STORES)[];
if (!names.every((name) => name in STORES)) {
  console.error(`--only takes some of ${Object.keys(STORES).join()}`);
  process.exit(2);
}
const can = await canRunRealNode();
if (!can.ok) {
  console.error(`the lab cannot run here: ${can.reason}`);
  process.exit(2);
}

const startMs = Date.now();
const log = (who: string, what: string) =>
  console.error(`${((Date.now() - startMs) / 1000).toFixed(1)} ${who}: ${what}`);

if (names.includes('haproxy')) await haproxyProgram();
const lab = await startDatabaseLab();
const argsOf = (words: string) => [
  `--kubeconfig=${lab.address.kubeconfigPath}`,
  ...words.split(' '),
];
const apply = (items: readonly object[]) =>
  runOrThrow(lab.programs.kubectl, argsOf('create -f -'), {
    input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  });

/** Applies the policy of `manifests quorum`, in mode Auto. */
const watch = async (store: Store): Promise<void> => {
  const { statefulSetPath, namespace } = store.pods;
  const set = await lab.must<KubeObject>('GET', statefulSetPath);
  const system = systemOf(set)!;
  const live = { pods: [], services: [], networkPolicies: [], policies: [] };
  const { objects } = setupOf({ ...live, set, system, operator: NAMESPACE, watchedBy: undefined });
  const policy = objects[0] as { readonly spec: object };
  await apply([{ ...policy, spec: { ...policy.spec, mode: 'Auto' } }]);
  await untilSaid(store, `${namespace} is Healthy`, ({ verdict }) => verdict === 'Healthy');
};

const follow = (store: Store, signal: AbortSignal): Promise<void> => {
  let last = '';
  return repeat(1000, signal, async () => {
    const {
      verdict,
      summary,
      reason,
      message,
      steered = [],
      memberChanges = [],
      dataRisks = [],
    } = await saidOf(store);
    const changes = [...steered, ...memberChanges].map(
      (each) => `${'action' in each ? each.action : 'Steer'} ${each.member} ${each.outcome}`,
    );
    const now = JSON.stringify({
      verdict,
      summary,
      reason,
      message,
      changes,
      risks: dataRisks.map(({ setting }) => setting),
    });
    if (now !== last) log(store.pods.namespace, now);
    last = now;
  });
};

const end = new AbortController();

const prepare = async (
  name: keyof typeof STORES,
  hasPolicy: boolean,
  operator: Promise<unknown>,
) => {
  const namespace = `${name}-${hasPolicy ? 'with' : 'without'}`;
  await lab.must('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  const store = await STORES[name](lab, namespace);
  await store.whole();
  log(namespace, 'whole');
  if (hasPolicy) {
    await operator;
    void follow(store, end.signal);
    await watch(store);
  }
  const writers = await store.connect();
  log(namespace, 'clients are connected');
  return { name, hasPolicy, store, writers };
};

const describe = async (error: unknown): Promise<never[]> => {
  console.error(error);
  for (const args of ['get pods -A -o wide', `logs -n ${NAMESPACE} deployment/homeostat --tail=40`])
    console.error((await runCommand(lab.programs.kubectl, argsOf(args))).stdout);
  return [];
};

/** Twins that do not start are left out, which fails the run. The others are still measured. */
const prepareAll = async () => {
  const operator = deployOperator(lab);
  const late = operator
    .then(() => sleep(START_MS))
    .then(() => Promise.reject(new Error('a store did not start in time')));
  const twins = names.map((name) =>
    Promise.race([
      Promise.all([true, false].map((side) => prepare(name, side, operator))),
      late,
    ]).catch(describe),
  );
  return (await Promise.all(twins)).flat();
};

const measure = async () => {
  const all = await prepareAll();
  if (all.length === 0) return [];
  const leaders = await Promise.all(all.map(({ store }) => store.whole()));
  const stops = all.map(({ writers }) => startWriting(writers));
  await sleep(CALM_MS.before);
  const cutMs = Date.now();
  await Promise.all(all.map(({ store }, at) => store.cutOff(leaders[at]!)));
  log('all', `members ${leaders.join(', ')} are cut off`);
  await sleep(cutForMs);
  await Promise.all(all.map(({ store }) => store.pods.heal()));
  log('all', 'healed');
  await sleep(CALM_MS.after);
  return await Promise.all(
    all.map(async ({ name, hasPolicy, store }, at) => {
      const writes = await stops[at]!();
      const harm = harmOf(writes, await store.held(), cutMs);
      log(store.pods.namespace, JSON.stringify(harm));
      return { name, hasPolicy, ...harm };
    }),
  );
};

const rows = await measure()
  .catch(describe)
  .finally(() => {
    end.abort();
    return lab.stop();
  });
if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows)}\n`);

console.log('Pairs: with a policy / without.\n');
console.log('| Store | Seconds with a failed or lost write | Failed writes | Lost writes |');
console.log('| --- | --- | --- | --- |');
const verdicts = [...Map.groupBy(rows, ({ name }) => name)].map(([name, twins]) => {
  const [seconds, failed, lost] = [
    twins.map(({ badSeconds }) => badSeconds.length),
    twins.map((row) => row.failed),
    twins.map((row) => row.lost),
  ];
  console.log(
    `| ${name} | ${[seconds, failed, lost].map((pair) => pair.join(' / ')).join(' | ')} |`,
  );
  const isHalved = seconds[1]! > 0 && 2 * seconds[0]! <= seconds[1]!;
  return (isHalved || name === FREED_ANYWAY) && lost[0]! <= lost[1]!;
});
// After a failure, clients are still trying to connect.
process.exit(verdicts.length === names.length && verdicts.every(Boolean) ? 0 : 1);
